/**
 * The service in the same process as a test, to test workflows and programs that use the service.
 *
 * The engine, HTTP, validation and JSON are those of production. Disk, Raft and the clock are replaced: time stands
 * still until {@link TestCluster.advance} moves it.
 */
import { pino } from "pino";
import { Registry } from "prom-client";
import { present } from "../../protocol/frozen/present.ts";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { defaultLimits } from "../../api/rules.ts";
import { createServer } from "../../api/server.ts";
import { createClient, type Client, type ClientOptions } from "../../sdk/client.ts";
import { heldCodecs } from "../../sdk/client/clock.ts";
import { codecList } from "../../sdk/values/codecs/codec.ts";
import { SlctError } from "../../sdk/values/errors.ts";
import { durationMs, unambiguous, type Duration } from "../../sdk/values/duration.ts";
import type { Fetch } from "../../sdk/client/http/exchange.ts";
import { never } from "../../sdk/workflow/steps/step.ts";
import type { WorkerOptions } from "../../sdk/worker/options.ts";
import { worker, type Worker } from "../../sdk/worker/worker.ts";
import { waitsText } from "./matchers.ts";
import { memoryFetch, type MemoryFetch } from "./memory-fetch.ts";
import { MemoryNode } from "./memory-node.ts";
import { chanceOf } from "./plan.ts";
import { TestValueStore } from "./value-store.ts";
import { nextMillisecond, nextTurn, processorMs, realMs, VirtualTime } from "./virtual-time.ts";
import { WorkerClock } from "./worker-clock.ts";

/** Options of {@link createTestCluster}. */
export interface TestClusterOptions {
  /** Decides which of several ready cases fires, and the random numbers of runs. Default 1. */
  readonly seed?: number;
  /** Attempts without a commit after which a state is paused; default 10. */
  readonly attemptsMax?: number;
  /** Workers keep no run in memory, so the code runs from its top each time. */
  readonly alwaysReplay?: boolean;
  /** Clients and workers work in this namespace, with a token that may write only there. Default: no tokens. */
  readonly namespace?: string | undefined;
  /** The cluster version (docs/upgrades.md). The default, and the lowest that counts, is that of a new cluster. */
  readonly clusterVersion?: number | undefined;
  /** The cluster has a store for large values, in memory, as nodes with `--values-to` do. Default: false. */
  readonly largeValues?: boolean | undefined;
  /**
   * @internal The test is another program (src/testing/server/). Its steps may take any real time. The end of a request's wait,
   * and of the retention, is no event to which time moves.
   */
  readonly isRemote?: boolean;
  /** @internal The hooks of `cluster.client`. */
  readonly interceptors?: ClientOptions["interceptors"];
}

/** `drop` loses a request, `lose` its response, and `kill` ends its worker after the request has arrived. */
export type Fault = "drop" | "lose" | "kill" | undefined;

/** A request that a client or worker is about to send. */
export interface SentRequest {
  readonly method: string;
  /** The path with its query, percent-encoded. */
  readonly path: string;
  /** Undefined also for the upload of a large value. */
  readonly body: string | undefined;
  /** The worker that sends the request, if it is one. */
  readonly worker?: TestWorker;
}

/** A worker that a test can kill. */
export interface TestWorker extends Worker {
  /** Ends the worker like `kill -9`: from now on it sends and receives nothing. */
  kill(): void;
}

/** The most processor time in which the cluster must become quiet, ms. Real time would depend on the load of the machine. */
const quietWithinMs = 30_000;
/** A wait reads the processor time only this often, because that is a system call. */
const checkEveryMs = 100;
/** A longer turn of the event loop does not count for the limits of steps: a debugger may have stopped this process. */
const turnMsMax = 100;
/** The cluster is quiet after so many turns of the event loop without activity. */
const quietTurns = 4;
/** Further turns in which code that waited for quiet may begin something new. */
const idleTurns = 8;
const centuryMs = 36_500 * 86_400_000;
const endpoint = "http://memory";
const token = "slct_test";
/**
 * The most requests that may fail at one moment of virtual time. Clients retry without a pause here, and that must end.
 */
const failuresMax = 200;
/** Clients have no timeouts and no pauses, because only the test moves time. */
const patience = { timeoutMs: Infinity, attemptTimeoutMs: Infinity, pauseMs: 0, pauseMaxMs: 0 } as const;

/** The service in the same process as a test. Time stands still until the test moves it. */
export class TestCluster {
  /** A client of this cluster. */
  readonly client: Client;
  /** The clock of the service, its clients and workers. */
  readonly time = new VirtualTime();
  /**
   * Called before each request is sent, and can delay it. It can return `"drop"` to lose the request, `"lose"` to lose
   * its response, or `"kill"` to kill the worker after it.
   */
  onRequest: (request: SentRequest) => Fault | Promise<Fault> = () => undefined;
  /** @internal Workers that {@link worker} has not started. Time waits for them too. */
  readonly guests = new Set<Pick<Worker, "running">>();
  readonly #node: MemoryNode;
  readonly #memory: MemoryFetch;
  readonly #store: TestValueStore | undefined;
  readonly #workers = new Map<TestWorker, WorkerClock>();
  readonly #clocks = new Set<WorkerClock>();
  readonly #options: TestClusterOptions;
  /** Calls of codecs and of {@link onRequest} that have not ended. Time waits for them. */
  #held = 0;
  /** How many calls of codecs and of {@link onRequest} have begun so far. */
  #begun = 0;
  #seeds = 0;
  /** Calls of {@link advance} that have not ended. */
  #advancing = 0;
  #failures = { atMs: 0, count: 0 };
  #isClosed = false;

  constructor(options: TestClusterOptions = {}) {
    const { seed = 1, attemptsMax, namespace, clusterVersion: version, isRemote } = options;
    this.#options = options;
    this.time.hold = (call) => this.#hold(call);
    const settings = {
      ...present({ attemptsMax, version }),
      ...(isRemote && { retentionMs: centuryMs, requestMemoryMs: centuryMs }),
    };
    const { pollTime } = this.time;
    this.#node = new MemoryNode({
      seed,
      settings,
      time: this.time,
      pollTime,
      ...(isRemote && { plainTime: pollTime }),
    });
    const tokens = new TokenList();
    if (namespace !== undefined) tokens.use(parseTokens(`test write ${namespace}: ${hashOf(token)}`));
    this.#store = options.largeValues ? new TestValueStore(this.time.now) : undefined;
    const server = createServer(this.#node, {
      tokens,
      values: this.#store?.values,
      limits: defaultLimits,
      logger: pino({ level: "silent" }),
      registry: new Registry(),
      checkCallback: () => undefined,
    });
    this.#memory = memoryFetch(server);
    this.client = this.newClient({ interceptors: options.interceptors ?? [] });
  }

  /** @internal The `MemoryNode`, for tests of upgrades. Its type would need those of Node.js in the declarations. */
  get node(): unknown {
    return this.#node;
  }

  /** A `fetch` that calls this cluster, whatever the host of the URL. */
  readonly fetch: Fetch = (input, init) => this.#send(input, init);

  /**
   * Takes the store for large values down, or brings it back with all its values. While it is down, clients and workers try
   * again after each second of virtual time. Until the last of them has succeeded, time does not wait for running steps.
   * @throws Error without the option `largeValues`
   */
  setValueStore(state: "down" | "up"): void {
    if (this.#store === undefined) throw new Error("this test cluster has no store: give it `largeValues: true`");
    this.#store.objects.isDown = state === "down";
  }

  /** Makes another client of this cluster. */
  newClient(options: Partial<ClientOptions> = {}): Client {
    return this.#client({ ...options, codec: heldCodecs(codecList(options.codec), this.time) });
  }

  /** Starts a worker of this cluster. */
  worker(options: Omit<WorkerOptions, "endpoints" | "client" | "clock">): TestWorker {
    const life = new AbortController();
    const fetch: Fetch = (input, init) => this.#whileAlive(life.signal, () => started, input, init);
    const { codec, namespace } = options;
    const client = this.#client({ fetch, ...(codec && { codec }), ...(namespace !== undefined && { namespace }) });
    const replayed = this.#options.alwaysReplay ? { cached: 0 } : {};
    const clock = this.newWorkerClock();
    const inner = worker({ ...replayed, ...options, client, clock });
    const started: TestWorker = {
      get running() {
        return life.signal.aborted ? 0 : inner.running;
      },
      stop: () => inner.stop(),
      stopped: inner.stopped,
      // A killed worker gets no more responses, so its stop might never end.
      [Symbol.asyncDispose]: async () => (life.signal.aborted ? undefined : inner.stop()),
      kill: () => {
        this.#workers.delete(started);
        this.#clocks.delete(clock);
        life.abort();
      },
    };
    this.#workers.set(started, clock);
    return started;
  }

  /** @internal */
  newWorkerClock(): WorkerClock {
    const clock = new WorkerClock(this.time);
    this.#clocks.add(clock);
    return clock;
  }

  /** @internal The running steps have taken so much more real time. @returns whether one of them has exceeded a limit in it */
  addRealTime(ms: number): boolean {
    return Array.from(this.#clocks, (clock) => clock.addRealTime(ms)).includes(true);
  }

  /**
   * Waits until the cluster is quiet: no run is active, and all open requests wait for an event. It does not wait for a step that
   * has exceeded its `timeout` or `heartbeat` in real time.
   * @throws Error after 30 s of processor time
   */
  async untilQuiescent(): Promise<void> {
    const { isRemote } = this.#options;
    let checkAtMs = isRemote ? Infinity : realMs() + checkEveryMs;
    let end: number | undefined;
    for (let quiet = 0; quiet < quietTurns;) {
      const beganMs = realMs();
      await nextTurn();
      const running = this.#awaitedRuns();
      const requests = this.#memory.active + this.#held - this.#node.parked;
      const isIdle = requests <= 0 && !this.#node.isBusy;
      quiet = isIdle && (running === 0 || this.#store?.isAwaited) ? quiet + 1 : 0;
      // The other program reports its real time, because only it knows when a debugger has stopped it.
      if (!isRemote && isIdle && quiet === 0) this.addRealTime(Math.min(realMs() - beganMs, turnMsMax));
      if (isRemote && this.#isClosed) return;
      // The other program needs the processor.
      if (isRemote && requests <= 0 && running > 0) await nextMillisecond();
      if (quiet > 0 || realMs() < checkAtMs) continue;
      checkAtMs = realMs() + checkEveryMs;
      end ??= processorMs() + quietWithinMs;
      if (processorMs() <= end) continue;
      if (!this.addRealTime(Infinity)) {
        throw new Error(
          `not quiescent after ${quietWithinMs} ms: ${running} runs are active, ${requests} requests are being served`,
        );
      }
      end = processorMs() + quietWithinMs;
    }
  }

  /** Moves time forward. Everything that is due in between happens in order, each after the cluster is quiet. */
  async advance(duration: Duration): Promise<void> {
    this.#advancing += 1;
    try {
      await this.untilQuiescent();
      const end = this.time.now() + durationMs(unambiguous(duration));
      for (let next = this.time.nextMs; next !== undefined && next <= end; next = this.time.nextMs) {
        this.time.step(next);
        await this.untilQuiescent();
      }
      this.time.step(end);
      while (this.time.endPoll()) await this.untilQuiescent();
    } finally {
      this.#advancing -= 1;
    }
  }

  /**
   * Moves time forward until `promise` settles, from one timer to the next.
   * @param within limit of virtual time; default one year
   * @throws Error if `promise` does not settle in that time, or nothing is left that could happen. It says what each
   * run waits for
   */
  async complete<T>(promise: Promise<T>, { within = "365 days" }: { readonly within?: Duration } = {}): Promise<T> {
    const end = this.time.now() + durationMs(within);
    let isOver = false;
    const over = () => {
      isOver = true;
    };
    promise.then(over, over);
    while (!isOver) {
      await this.untilQuiescent();
      // Do nothing while `advance` runs, or if the cluster has become active again.
      const begun = this.#begun;
      for (let turn = 0; turn < idleTurns && !isOver; turn++) await nextTurn();
      if (isOver || this.#advancing > 0 || this.#begun !== begun) continue;
      const next = this.time.nextMs;
      if (next !== undefined && next <= end) this.time.step(next);
      else throw new Error(`nothing more happens within ${within}: ${await this.waits()}`);
    }
    return promise;
  }

  /** @internal Lists the runs that have not ended, with what they wait for. */
  async waits(): Promise<string> {
    const lines = [];
    for await (const { ID, Status, Selects, PausedReason, LastError } of this.client.states()) {
      // Schedules and limits always wait.
      if (this.#options.isRemote && Status === "waiting" && ID.startsWith("slct.")) continue;
      const why = PausedReason ?? (Status === "pending" && (LastError ?? `no worker runs ${ID.split("/")[0]}`));
      if (Status !== "done" && Status !== "failed")
        lines.push(`${ID} is ${Status}${why ? `: ${why}` : ` on ${waitsText(Selects)}`}`);
    }
    return lines.join("; ") || "there is no run";
  }

  /** Ends the cluster. Open requests fail with `unreachable`. `await using` calls it. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const one of this.#workers.keys()) one.kill();
    this.#node.close();
    this.#memory.close();
    await Promise.resolve();
  }

  /** Calls {@link close}, so that `await using cluster = createTestCluster()` ends the cluster with its test. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #awaitedRuns(): number {
    let running = 0;
    for (const [one, clock] of this.#workers) running += clock.awaited(one.running);
    for (const guest of this.guests) running += guest.running;
    return running;
  }

  #client(options: Partial<ClientOptions>): Client {
    const newSeed = () => chanceOf(this.#options.seed ?? 1, `process ${++this.#seeds}`).hex();
    const own = { endpoints: endpoint, fetch: this.fetch, clock: this.time, retry: patience, newSeed };
    const { namespace } = this.#options;
    return createClient({ ...own, ...(namespace !== undefined && { namespace, token }), ...options });
  }

  async #hold<T>(call: () => T | Promise<T>): Promise<T> {
    this.#begun += 1;
    this.#held += 1;
    try {
      return await call();
    } finally {
      this.#held -= 1;
    }
  }

  /** @throws SlctError after too many failures. Clients do not retry it */
  #failure(message: string): TypeError {
    const atMs = this.time.now();
    this.#failures = { atMs, count: this.#failures.atMs === atMs ? this.#failures.count + 1 : 1 };
    if (this.#failures.count <= failuresMax) return new TypeError(`fetch failed: ${message}`);
    throw new SlctError("unreachable", `${failuresMax} requests failed while time stood still: ${message}`);
  }

  async #send(input: string, init: RequestInit, worker?: TestWorker): Promise<Response> {
    if (this.#isClosed) throw new SlctError("unreachable", "the test cluster is closed");
    const url = new URL(input);
    const { method = "GET", body } = init;
    const request = { method, path: url.pathname + url.search, body: typeof body === "string" ? body : undefined };
    const fault = await this.#hold(() => this.onRequest({ ...request, ...(worker && { worker }) }));
    if (fault === "drop") throw this.#failure("dropped by the test");
    const response = await this.#memory.fetch(input, init);
    this.#store?.onResponse(url.pathname, response.status);
    if (response.status >= 500) this.#failure(`status ${response.status}`);
    if (fault === "kill") worker?.kill();
    if (fault === undefined) return response;
    await response.body?.cancel();
    throw this.#failure("response lost by the test");
  }

  /** Sends a request of a worker. If the worker is killed, the request is aborted and never settles. */
  async #whileAlive(life: AbortSignal, worker: () => TestWorker, input: string, init: RequestInit): Promise<Response> {
    const signal = init.signal ? AbortSignal.any([init.signal, life]) : life;
    const sending = life.aborted ? never<Response>() : this.#send(input, { ...init, signal }, worker());
    await sending.catch(() => undefined);
    return life.aborted ? never() : sending;
  }
}

/**
 * Makes a cluster for one test: the production engine and HTTP API, without disk, Raft and real time.
 * ```ts
 * await using cluster = createTestCluster({ seed: 7 });
 * cluster.worker({ workflows: [order] });
 * const started = await cluster.client.start(order, { pizza: "margherita" });
 * await cluster.advance("3 days");
 * ```
 * @see docs/sdk/testing.md
 */
export function createTestCluster(options: TestClusterOptions = {}): TestCluster {
  return new TestCluster(options);
}
