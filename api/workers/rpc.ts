/**
 * Remote calls between two processes of one node, in both directions over one stream.
 *
 * A message is its length (4 bytes, big-endian) and a msgpack array. All messages of one turn of the event loop
 * leave in one write, which saves system calls under load.
 */
import type { Duplex } from "node:stream";
import { decode, encode } from "../../cluster/codec.js";
import { SlctError } from "../../protocol/errors.js";
import { InvariantError } from "../../protocol/invariant.js";
import { sentErrorOf, toError, type SentError } from "./sent-error.js";
import { MessageReader } from "./message-reader.js";

/** The calls that one side offers, by name. */
export type Calls = { readonly [name: string]: (...args: never[]) => unknown };

/** The functions that serve these calls. Their first argument is the call itself. */
export type CallHandlers<T extends Calls> = {
  readonly [K in keyof T]: (call: Incoming, ...args: Parameters<T[K]>) => Promise<ReturnType<T[K]>>;
};

/** A call from the other side that is not answered yet. */
export class Incoming {
  #controller: AbortController | undefined;
  #aborted = false;

  /** Aborts when the caller has aborted or is gone. */
  get signal(): AbortSignal {
    // Few calls can be aborted, so most need no controller.
    this.#controller ??= new AbortController();
    if (this.#aborted) this.#controller.abort();
    return this.#controller.signal;
  }

  abort(): void {
    this.#aborted = true;
    this.#controller?.abort();
  }
}

/** Calls that may wait for an answer: more than there can be connections, each of which has one request. */
export const callsMax = 20_000;
const queuedBytesMaxDefault = 64 * 1024 * 1024;

type Message =
  | readonly [kind: "call", number: number, name: string, args: readonly unknown[]]
  | readonly [kind: "let go", number: number]
  | readonly [kind: "answer", number: number, value: unknown]
  | readonly [kind: "failure", number: number, failure: SentError];

interface Outgoing {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

export interface RpcOptions<Ours extends Calls> {
  readonly handlers: CallHandlers<Ours>;
  /** Beyond this many unsent bytes calls are refused. Default 64 MiB. */
  readonly queuedBytesMax?: number;
  /** Reads nothing while more than that is unsent. Only one side may do so: if both waited, neither would go on. */
  readonly backpressure: boolean;
  /** The connection has closed, and all open calls have ended. */
  readonly onClose: () => void;
}

/** `Theirs`: calls that the other side offers. `Ours`: calls that this side offers. */
export class RpcConnection<Theirs extends Calls, Ours extends Calls> {
  readonly #stream: Duplex;
  readonly #options: RpcOptions<Ours>;
  readonly #reader = new MessageReader();
  readonly #outgoing = new Map<number, Outgoing>();
  readonly #incoming = new Map<number, Incoming>();
  #number = 0;
  #corked = false;
  #closed = false;

  constructor(stream: Duplex, options: RpcOptions<Ours>) {
    this.#stream = stream;
    this.#options = options;
    stream.on("data", (bytes: Buffer) => this.#onData(bytes));
    stream.on("error", () => this.close());
    stream.on("close", () => this.close());
    stream.on("end", () => this.close());
  }

  /** Open calls in both directions. */
  get underWay(): number {
    return this.#outgoing.size + this.#incoming.size;
  }

  get #isFull(): boolean {
    return this.#stream.writableLength > (this.#options.queuedBytesMax ?? queuedBytesMaxDefault);
  }

  /**
   * If `signal` aborts, the other side is told; its answer still comes.
   * @throws SlctError as thrown on the other side; `overloaded`: nothing was sent; `timeout`: the connection broke
   */
  call<K extends keyof Theirs & string>(
    name: K,
    args: Parameters<Theirs[K]>,
    signal?: AbortSignal,
  ): Promise<ReturnType<Theirs[K]>> {
    if (this.#closed) return Promise.reject(broken());
    if (this.#outgoing.size >= callsMax || this.#isFull)
      return Promise.reject(new SlctError("overloaded", "too many requests are under way on this node"));
    const number = ++this.#number;
    const answered = new Promise<unknown>((resolve, reject) => this.#outgoing.set(number, { resolve, reject }));
    this.#send(["call", number, name, args]);
    if (signal !== undefined) this.#letGoOn(signal, number, answered);
    return answered as Promise<ReturnType<Theirs[K]>>;
  }

  /** Ends all open calls. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stream.destroy();
    for (const { reject } of this.#outgoing.values()) reject(broken());
    this.#outgoing.clear();
    for (const call of this.#incoming.values()) call.abort();
    this.#incoming.clear();
    this.#options.onClose();
  }

  #letGoOn(signal: AbortSignal, number: number, answered: Promise<unknown>): void {
    const letGo = () => this.#send(["let go", number]);
    if (signal.aborted) return letGo();
    signal.addEventListener("abort", letGo, { once: true });
    const forget = () => signal.removeEventListener("abort", letGo);
    void answered.then(forget, forget);
  }

  #send(message: Message): void {
    if (this.#closed) return;
    const body = encode(message);
    const length = Buffer.allocUnsafe(4);
    length.writeUInt32BE(body.length);
    if (!this.#corked) {
      this.#corked = true;
      this.#stream.cork();
      setImmediate(() => {
        this.#corked = false;
        this.#stream.uncork();
      });
    }
    this.#stream.write(length);
    this.#stream.write(body);
    if (!this.#options.backpressure || !this.#isFull || this.#stream.isPaused()) return;
    this.#stream.pause();
    this.#stream.once("drain", () => this.#stream.resume());
  }

  #onData(bytes: Buffer): void {
    for (const message of this.#reader.read(bytes)) {
      if (this.#closed) return;
      this.#onMessage(decode(message) as Message);
    }
  }

  #onMessage(message: Message): void {
    const [kind, number] = message;
    if (kind === "call") return void this.#answer(number, message[2], message[3]);
    if (kind === "let go") return this.#incoming.get(number)?.abort();
    const outgoing = this.#outgoing.get(number);
    this.#outgoing.delete(number);
    if (kind === "answer") outgoing?.resolve(message[2]);
    else outgoing?.reject(toError(message[2]));
  }

  async #answer(number: number, name: string, args: readonly unknown[]): Promise<void> {
    const call = new Incoming();
    this.#incoming.set(number, call);
    try {
      const answer = this.#options.handlers[name] as ((call: Incoming, ...args: unknown[]) => unknown) | undefined;
      if (answer === undefined) throw new InvariantError(`there is no call ${name}`);
      this.#send(["answer", number, await answer(call, ...args)]);
    } catch (error) {
      // A broken invariant stops the process: an error 500 alone would hide it.
      if (error instanceof InvariantError) {
        queueMicrotask(() => {
          throw error;
        });
      }
      this.#send(["failure", number, sentErrorOf(error)]);
    } finally {
      this.#incoming.delete(number);
    }
  }
}

/** As after a broken connection to the node: the outcome is unknown. */
function broken(): SlctError {
  return new SlctError("timeout", "the process that keeps the records is gone; whether it was done is not known");
}
