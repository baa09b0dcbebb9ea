/**
 * One worker of any release, with its connections to the cluster and the bank. After its death it reaches neither, although its
 * code may continue in this process.
 */
import type { Client, Clock } from "../../sdk/client.ts";
import type { StepContext } from "../../sdk/sdk.ts";
import type { TestCluster } from "../../src/testing/testing.ts";
import { Random, streamSeed } from "../random.ts";
import { codecOf, type Definitions } from "./program/application.ts";
import type { Sdk } from "./program/types.ts";
import type { Bank } from "./bank.ts";
import type { Case } from "./case.ts";
import type { History, Order, WorkerInfo } from "./history.ts";
import type { Interpreter } from "./python/interpreter.ts";
import { PythonSession } from "./python/session.ts";
import type { Outside } from "./program/statements.ts";

export type Fault = "dies before" | "dies after" | "loses the response to";

export interface Surroundings {
  readonly played: Case;
  readonly cluster: TestCluster;
  readonly bank: Bank;
  readonly history: History;
}

interface Running {
  readonly running: number;
}

export interface Hooks {
  readonly faultOf: (method: string, path: string) => Fault | undefined;
  readonly onCrash: () => void;
}

/** Only the test moves time, so requests need no timeouts. */
const patience = { timeoutMs: Infinity, attemptTimeoutMs: Infinity, pauseMs: 0, pauseMaxMs: 0 };
const silence = { debug() {}, info() {}, warn() {}, error() {} };
/** A run that has got an event needs fewer turns of the event loop than these to send its next request. */
const reactionTurns = 30;

export class LedgerWorker {
  readonly info: WorkerInfo;
  readonly #sdk: Sdk;
  readonly #around: Surroundings;
  readonly #hooks: Hooks;
  readonly #life = new AbortController();
  #slowSteps = 0;
  #busyTurns = 0;

  constructor(sdk: Sdk, info: WorkerInfo, around: Surroundings, hooks: Hooks) {
    this.#sdk = sdk;
    this.info = info;
    this.#around = around;
    this.#hooks = hooks;
  }

  get isDead(): boolean {
    return this.#life.signal.aborted;
  }

  readonly outside: Outside = {
    callBank: (order, step) => this.#callBank(order, step),
    report: (report, run, path) => {
      if (!this.isDead) this.#around.history.add({ ...report, run, path, worker: this.info });
    },
  };

  start(definitions: Definitions): void {
    const { program } = this.#around.played;
    const { name } = this.info;
    const cache = program.alwaysReplays ? { cached: 0 } : {};
    const slots = program.slots === undefined ? {} : { concurrency: program.slots };
    const own = { client: this.#newClient(name), clock: this.#clock, name, logger: silence };
    const worker = this.#sdk.worker({
      ...definitions,
      ...codecOf(this.#sdk, program),
      ...cache,
      ...slots,
      ...own,
      guard: "off",
    });
    worker.stopped.catch((error: unknown) => this.#noteEscape(error));
    this.#holdTimeFor(worker);
  }

  /** Lets the workflows of this worker run in Python. Their host dies when this worker does. */
  startPython(interpreter: Interpreter): void {
    const { name, version } = this.info;
    const { program } = this.#around.played;
    const client = this.#newClient(`${name} in Python`, { "slct-worker": name });
    const connection = { client, clock: this.#clock, watch: (host: Running) => this.#holdTimeFor(host) };
    const onError = (error: unknown) => this.#noteEscape(error);
    const session = new PythonSession({
      interpreter,
      program,
      version,
      name,
      connection,
      outside: this.outside,
      onError,
    });
    // Time also waits until the host has begun to poll.
    const release = this.#holdTimeFor({ running: 1 });
    session
      .open()
      .catch(onError)
      .finally(() => setImmediate(release));
    this.#life.signal.addEventListener("abort", () => session.close());
  }

  get #clock(): Clock {
    return { now: this.#around.cluster.time.now, after: (ms, run) => this.#after(ms, run) };
  }

  #newClient(stream: string, headers: Record<string, string> = {}): Client {
    const { seed, program } = this.#around.played;
    const random = new Random(streamSeed(seed, stream));
    return this.#sdk.createClient({
      ...codecOf(this.#sdk, program),
      endpoints: "http://memory",
      headers,
      fetch: (url, init) => this.#send(url, init),
      clock: this.#clock,
      retry: patience,
      newSeed: () => random.bytes(16).toString("hex"),
    });
  }

  /** @returns ends that */
  #holdTimeFor(worker: Running): () => void {
    const { guests } = this.#around.cluster;
    const running = () => this.#activeRuns(worker.running);
    const guest = {
      get running() {
        return running();
      },
    };
    guests.add(guest);
    return () => guests.delete(guest);
  }

  #noteEscape(error: unknown): void {
    if (!this.isDead) this.#around.history.add({ is: "escaped", error });
  }

  kill(): void {
    if (this.isDead) return;
    this.#life.abort();
    this.info.diedAtMs = this.#around.cluster.time.now();
    this.#around.history.add({ is: "died", worker: this.info });
  }

  /**
   * The cluster asks for this in each turn of the event loop, and moves time only at 0. A slow step needs time to pass. So while
   * there is one, the worker counts as active only for some turns after each of its events.
   */
  #activeRuns(running: number): number {
    if (this.isDead) return 0;
    if (this.#slowSteps === 0) return running;
    this.#busyTurns -= 1;
    return this.#busyTurns > 0 ? running : 0;
  }

  #after(ms: number, run: () => void): () => void {
    return this.#around.cluster.time.after(ms, () => {
      this.#busyTurns = reactionTurns;
      if (!this.isDead) run();
    });
  }

  async #callBank(order: Order, { idempotencyKey, attempt, signal }: StepContext): Promise<string> {
    if (this.isDead) return never();
    const { bank, history, played } = this.#around;
    const ignoresAbort = played.program.ignoresAborts && order.kind === "charge";
    const call = bank.call(order, idempotencyKey, attempt, this.info);
    if (order.seconds !== undefined) await this.#takeTime(order.seconds * 1000, ignoresAbort ? undefined : signal);
    history.add({ is: "response", call: call.index });
    if (!call.hasFailed) return call.receipt ?? "done";
    const message = `${order.path} ${order.fails}`;
    if (order.fails === "declines") throw new this.#sdk.Failure(message, { code: "bank" });
    throw Object.assign(new Error(message), { code: "bank" });
  }

  async #takeTime(ms: number, signal: StepContext["signal"] | undefined): Promise<void> {
    this.#slowSteps += 1;
    this.#busyTurns = reactionTurns;
    await new Promise<void>((resolve) => {
      this.#after(ms, resolve);
      signal?.addEventListener("abort", () => resolve());
    });
    this.#slowSteps -= 1;
    signal?.throwIfAborted();
  }

  async #send(url: string, init: RequestInit): Promise<Response> {
    if (this.isDead) return never();
    const fault = this.#hooks.faultOf(init.method ?? "GET", new URL(url).pathname);
    if (fault === "dies before") this.#hooks.onCrash();
    if (this.isDead) return never();
    const signal = AbortSignal.any([this.#life.signal, ...(init.signal ? [init.signal] : [])]);
    const sending = this.#around.cluster.fetch(url, { ...init, signal });
    await sending.catch(() => undefined);
    this.#busyTurns = reactionTurns;
    if (fault === "dies after" && !this.isDead) this.#hooks.onCrash();
    if (this.isDead) return never();
    return fault === "loses the response to" ? loseResponse(await sending) : sending;
  }
}

export async function loseResponse(response: Response): Promise<never> {
  await response.text();
  throw new TypeError("fetch failed: the response is lost");
}

function never(): Promise<never> {
  return new Promise(() => undefined);
}
