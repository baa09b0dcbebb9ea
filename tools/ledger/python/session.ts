/**
 * Joins one Python worker to a host of its own. Python runs the turns, and this file the attempts, because the bank is here.
 */
import type { Connection } from "../../../src/host/worker/session/connect.ts";
import { Host } from "../../../src/host/worker/host.ts";
import type { StepContext } from "../../../sdk/sdk.ts";
import { limitMs } from "../../../sdk/values/duration.ts";
import { numbersOf, type Program, type Statement } from "../case.ts";
import type { Order, Report } from "../history.ts";
import type { Outside } from "../program/statements.ts";
import type { Interpreter } from "./interpreter.ts";

export interface PythonBuild {
  readonly interpreter: Interpreter;
  readonly program: Program;
  readonly version: number;
  readonly name: string;
  readonly connection: Connection;
  readonly outside: Outside;
  readonly onError: (error: unknown) => void;
}

interface Message {
  readonly Is: string;
  readonly N: number;
  readonly Session: string;
  readonly Key: string;
  readonly Attempt: number;
  readonly Reason: string;
}

interface Placed {
  readonly run: string;
  readonly path: string;
}

/** What the function of a step asks for. */
interface StepRequest {
  readonly order?: Order;
  readonly booked?: Placed & { readonly value: string };
  /** The step returns an empty list, which the code then changes. */
  readonly isCart?: true;
}

/** Only the test moves time, so a worker is never silent for too long. With a lease it needs no heartbeats. */
const hostLimits = { sessionsMax: 1, heldBytesMax: 2 ** 28, bodyBytesMax: 2 ** 20, silenceMs: 86_400_000 };
const leaseMs = 30_000;
const durationFields = ["time", "sleep", "first", "timeout"];

export class PythonSession {
  readonly #build: PythonBuild;
  readonly #worker: number;
  readonly #host: Host;
  readonly #attempts = new Map<number, AbortController>();
  #id = "";
  #isClosed = false;

  constructor(build: PythonBuild) {
    this.#build = build;
    this.#worker = build.interpreter.nextWorker();
    this.#host = new Host({ id: "ledger", connect: () => build.connection, ...hostLimits });
  }

  async open(): Promise<void> {
    const { program, version, name } = this.#build;
    const declared = this.#call<object>({ program: forPython(program), version });
    const hello = { ...declared, Lease: leaseMs, Concurrency: program.slots, Cached: program.alwaysReplays && 0 };
    const outlet = { write: (text: string) => Promise.resolve(this.#read(text)), end: () => undefined };
    this.#id = await this.#host.open({ worker: name, token: undefined }, JSON.stringify(hello), outlet);
    if (this.#isClosed) this.#host.close(this.#id);
  }

  close(): void {
    this.#isClosed = true;
    this.#host.close(this.#id);
    this.#call({});
  }

  #call<Reply>(body: object): Reply {
    return this.#build.interpreter.call({ worker: this.#worker, ...body });
  }

  #read(text: string): void {
    try {
      for (const line of text.split("\n")) if (line !== "" && !this.#isClosed) this.#take(JSON.parse(line) as Message);
    } catch (error) {
      this.#build.onError(error);
    }
  }

  #take(message: Message): void {
    switch (message.Is) {
      case "turns":
      case "forget":
        return this.#runTurns(message);
      case "attempt":
        return void this.#attempt(message).catch(this.#build.onError);
      case "abort":
        return this.#attempts.get(message.N)?.abort();
      case "end":
        throw new Error(`the host has ended the session: ${message.Reason}`);
    }
  }

  #runTurns(message: Message): void {
    const { answers, reports } = this.#call<{ answers: object[]; reports: (Report & Placed)[] }>({ message });
    for (const report of reports) this.#build.outside.report(report, report.run, report.path);
    this.#post(answers);
  }

  async #attempt(message: Message): Promise<void> {
    const { N } = message;
    const { request } = this.#call<{ request: StepRequest | null }>({ message });
    const controller = new AbortController();
    this.#attempts.set(N, controller);
    const outcome = await this.#carryOut(request, message, controller.signal).then(
      (Value) => ({ Value }),
      (error: Error & { code?: unknown }) => failureOf(error, controller.signal),
    );
    this.#attempts.delete(N);
    this.#post([{ Is: "ended", N, ...outcome }]);
  }

  async #carryOut(
    request: StepRequest | null,
    { Key, Attempt }: Message,
    signal: AbortSignal,
  ): Promise<string | string[] | null> {
    const { outside } = this.#build;
    if (request === null) throw new Error("the worker has forgotten the execution of this step");
    const { order, booked, isCart } = request;
    if (isCart) return [];
    if (booked) outside.report({ is: "booked", value: booked.value, key: Key }, booked.run, booked.path);
    return order ? outside.callBank(order, { idempotencyKey: Key, attempt: Attempt, signal } as StepContext) : null;
  }

  #post(messages: readonly object[]): void {
    if (!this.#isClosed && messages.length > 0) this.#host.post(this.#id, undefined, JSON.stringify(messages));
  }
}

function failureOf(error: Error & { code?: unknown }, { aborted }: AbortSignal): object {
  if (aborted) return { Error: { Message: "The attempt was cancelled", Code: "cancelled" } };
  return { Error: { Message: error.message, Code: error.code }, Final: error.name === "Failure" };
}

/** Each statement gets its number, and durations become seconds. */
function forPython(program: Program): unknown {
  const numbers = numbersOf(program);
  const convert = (field: string, value: unknown): unknown => {
    if (durationFields.includes(field) && typeof value === "string") return limitMs(value) / 1000;
    const number = numbers.get(value as Statement);
    return number === undefined ? value : { ...(value as Statement), number };
  };
  return JSON.parse(JSON.stringify(program, convert));
}
