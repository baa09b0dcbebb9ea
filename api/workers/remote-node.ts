/**
 * The node as a worker sees it: every method is a remote call.
 *
 * A worker keeps no data except the highest log index that it has seen. So a client can write through one worker and
 * read its write through another.
 */
import type { Committed, Freshness, JournalRange, Node, Question, Until, Waitable } from "../../cluster/node.js";
import type { Command } from "../../select/command.js";
import type { AnswerOf, HandOut } from "../../select/outcome.js";
import type { NodeCalls, WithIndex, WorkerCalls } from "./calls.js";
import type { RpcConnection } from "./rpc.js";

type ToNode = Pick<RpcConnection<NodeCalls, WorkerCalls>, "call">;
type Result<K extends keyof NodeCalls> = ReturnType<NodeCalls[K]>["value"];

/** A placeholder that the node replaces. */
const noRef = { node: "", epoch: 0, seq: 0 };

export class RemoteNode implements Node {
  readonly id: string;
  readonly #rpc: ToNode;
  #appliedIndex = 0;

  constructor(id: string, rpc: ToNode) {
    this.id = id;
    this.#rpc = rpc;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  submit<C extends Command>(command: C, mayShare = false): Promise<Committed<AnswerOf<C>>> {
    return this.#ask("submit", [command, mayShare]) as Promise<Committed<AnswerOf<C>>>;
  }

  async submitAndWait<C extends Waitable>(
    build: (ref: typeof noRef) => C,
    { waitMs, signal }: { waitMs: number; signal: AbortSignal },
  ): Promise<Committed<AnswerOf<C>>> {
    const committed = await this.#ask("submitAndWait", [build(noRef), waitMs], signal);
    // The client disconnected while the answer was on its way, which the node did not know.
    if (signal.aborted) for (const handOut of ownHandOuts(committed)) void this.#giveBack(handOut);
    return committed as Committed<AnswerOf<C>>;
  }

  sharesId(request: Parameters<Node["sharesId"]>[0]): Promise<boolean> {
    return this.#ask("sharesId", [request]);
  }

  fresh(freshness: Freshness): Promise<void> {
    return this.#ask("fresh", [freshness]);
  }

  state(id: string, freshness: Freshness): ReturnType<Node["state"]> {
    return this.#ask("state", [id, freshness]);
  }

  journal(id: string, page: JournalRange, freshness: Freshness): ReturnType<Node["journal"]> {
    return this.#ask("journal", [id, page, freshness]);
  }

  chan(id: string, freshness: Freshness): ReturnType<Node["chan"]> {
    return this.#ask("chan", [id, freshness]);
  }

  inspect(question: Question, freshness: Freshness): ReturnType<Node["inspect"]> {
    return this.#ask("inspect", [question, freshness]);
  }

  states(query: Parameters<Node["states"]>[0]): ReturnType<Node["states"]> {
    return this.#ask("states", [query]);
  }

  chans(query: Parameters<Node["chans"]>[0]): ReturnType<Node["chans"]> {
    return this.#ask("chans", [query]);
  }

  watch(id: string, until: Until, { waitMs, signal }: { waitMs: number; signal: AbortSignal }): Promise<void> {
    return this.#ask("watch", [id, until, { waitMs }], signal);
  }

  events({ signal, ...query }: Parameters<Node["events"]>[0]): ReturnType<Node["events"]> {
    return this.#ask("events", [query], signal);
  }

  cluster(): ReturnType<Node["cluster"]> {
    return this.#ask("cluster", []);
  }

  change(request: Parameters<Node["change"]>[0]): ReturnType<Node["change"]> {
    return this.#ask("change", [request]);
  }

  pulse(worker: string, prefixes: readonly string[]): Promise<void> {
    return this.#ask("pulse", [worker, prefixes]);
  }

  hangUp(worker: string): Promise<void> {
    return this.#ask("hangUp", [worker]);
  }

  ready(): Promise<boolean> {
    return this.#ask("ready", []);
  }

  metrics(): Promise<string> {
    return this.#ask("metrics", []);
  }

  async backup(): ReturnType<Node["backup"]> {
    const { number, ...backup } = await this.#ask("backup", []);
    return { ...backup, pieces: this.#pieces(number), end: () => this.#ask("endBackup", [number]) };
  }

  /** Asks for a piece when the client has taken the last one, so a slow client needs no memory. */
  async *#pieces(backup: number): AsyncGenerator<Uint8Array> {
    for (;;) {
      const piece = await this.#ask("piece", [backup]);
      if (piece === undefined) return;
      yield piece;
    }
  }

  async #giveBack({ state }: HandOut): Promise<void> {
    if (state.lock === undefined) return;
    // If this fails, the lease ends by itself.
    await this.submit({ kind: "unlock", id: state.id, lock: state.lock.token, delayMs: 0 }).catch(() => undefined);
  }

  async #ask<K extends keyof NodeCalls>(
    name: K,
    args: Parameters<NodeCalls[K]>,
    signal?: AbortSignal,
  ): Promise<Result<K>> {
    const answer: WithIndex<Result<K>> = await this.#rpc.call(name, args, signal);
    if (answer.appliedIndex > this.#appliedIndex) this.#appliedIndex = answer.appliedIndex;
    return answer.value;
  }
}

function ownHandOuts({ outcome, shared }: Committed): readonly HandOut[] {
  return outcome.ok && outcome.answer.kind === "handOuts" && shared !== true ? outcome.answer.handOuts : [];
}
