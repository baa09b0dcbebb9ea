/**
 * Runs the host in a thread with a heap of its own. The first session starts it. If it dies or hangs, its sessions end, and the
 * next session starts another one. The program of the thread: thread-main.ts.
 */
import { extname } from "node:path";
import { setFlagsFromString } from "node:v8";
import { Worker } from "node:worker_threads";
import type { Logger } from "pino";
import type { Registry } from "prom-client";
import { refusalOf } from "../../api/problem.ts";
import type { End, Opener, Outlet, SessionHost } from "../../api/sessions/host.ts";
import { noSession } from "../../api/sessions/sessions.ts";
import { SlctError } from "../../protocol/errors.ts";
import { beatMs, type Counts, type FromThread, type HostLimits, type SessionEnd } from "./messages.ts";
import type { ThreadSettings, ToThread } from "./messages.ts";
import { measureHost, type HostMetrics } from "./metrics.ts";

export interface HostThreadOptions {
  /** The name of each session begins with this ID. */
  readonly id: string;
  readonly limits: HostLimits;
  /** The URLs under which the thread reaches the cluster. Called for each new thread. */
  readonly endpoints: () => Promise<readonly string[]>;
  readonly logger: Logger;
  readonly registry: Registry;
  /** The program that the thread runs. Default: thread-main.ts. */
  readonly program?: URL;
  /** A thread that says nothing for this long is ended. On a busy machine it gets up to four times as long. Default 10 s. */
  readonly hangMs?: number;
}

/** What belongs to the thread from one start until its end. */
interface Life {
  readonly worker: Worker;
  readonly watch: NodeJS.Timeout;
  readonly calls: Map<number, { resolve(session: string): void; reject(error: Error): void }>;
  readonly outlets: Map<number, SessionOutlet>;
  counts: Counts;
  /** Counted in ticks of the watch, so that a pause of the whole process is no hang. */
  silentMs: number;
}

interface SessionOutlet {
  readonly outlet: Outlet;
  readonly worker: string;
  phase: "new" | "open" | "ended";
  /** Ticks of the watch since its last write has ended. Undefined before the first write, and during a write. */
  idleTicks?: number | undefined;
}

const noCounts: Counts = { sessions: 0, executions: 0, heldBytes: 0, heapBytes: 0 };
/** A new thread has this much longer for its first message, because it loads the SDK. */
const loadingMs = 50_000;
/** A tick counts at least so much towards a hang, even if the process has got no processor. */
const tickMsMin = beatMs / 4;
/** The thread writes to each session every second. After this many ticks it is late. */
const idleTicksMax = 4;
const emptyLine = "\n";
const reasonLengthMax = 1000;
const mebibyte = 1024 * 1024;

export class HostThread implements SessionHost {
  readonly #options: HostThreadOptions;
  readonly #metrics: HostMetrics;
  #life: Life | undefined;
  #calls = 0;
  #isStopped = false;

  constructor(options: HostThreadOptions) {
    this.#options = options;
    this.#metrics = measureHost(options.registry, () => this.#life?.counts ?? noCounts);
  }

  async open(opener: Opener, bytes: Uint8Array, outlet: Outlet): Promise<string> {
    const endpoints = await this.#options.endpoints();
    if (this.#isStopped) throw new SlctError("no_leader", "This host is about to stop.");
    const life = (this.#life ??= this.#start(endpoints));
    const call = ++this.#calls;
    life.outlets.set(call, { outlet, worker: opener.worker, phase: "new" });
    return this.#ask(life, { kind: "open", call, opener, body: new Uint8Array(bytes) });
  }

  async post(session: string, token: string | undefined, bytes: Uint8Array): Promise<void> {
    if (this.#life === undefined) throw noSession();
    await this.#ask(this.#life, { kind: "post", call: ++this.#calls, session, token, body: new Uint8Array(bytes) });
  }

  pass(session: string, token: string | undefined, bytes: Uint8Array): void {
    this.#life?.worker.postMessage({ kind: "pass", session, token, body: new Uint8Array(bytes) } satisfies ToThread);
  }

  close(session: string, end: End): void {
    this.#life?.worker.postMessage({ kind: "close", session, end } satisfies ToThread);
  }

  /** Ends the thread for good, with the sessions that it still has. */
  async stop(end: End): Promise<void> {
    this.#isStopped = true;
    if (this.#life) await this.#end(this.#life, end);
  }

  /** The body must be a copy: a Buffer can share its memory with others. */
  #ask(life: Life, message: Extract<ToThread, { call: number }>): Promise<string> {
    life.worker.postMessage(message, [message.body.buffer as ArrayBuffer]);
    return new Promise((resolve, reject) => life.calls.set(message.call, { resolve, reject }));
  }

  #start(endpoints: readonly string[]): Life {
    const { id, limits, logger, hangMs = 10_000 } = this.#options;
    // These flags of the process would win over `resourceLimits`. The main thread keeps the limit that it has.
    setFlagsFromString("--max-old-space-size=0");
    setFlagsFromString("--max-heap-size=0");
    const worker = new Worker(
      this.#options.program ?? new URL(`thread-main${extname(import.meta.url)}`, import.meta.url),
      {
        workerData: { ...limits, id, endpoints } satisfies ThreadSettings,
        // The SDK would read SLCT_TOKEN, and a session without a token would have those rights.
        env: {},
        execArgv: [],
        resourceLimits: { maxOldGenerationSizeMb: Math.ceil(limits.memoryBytes / mebibyte) },
      },
    );
    const usedMs = processorMeter();
    const watch = setInterval(() => {
      life.silentMs += Math.min(beatMs, Math.max(tickMsMin, usedMs()));
      if (life.silentMs > hangMs) this.#lose(life, new Error(`no message for ${hangMs} ms`), "hung");
      else keepAlive(life);
    }, beatMs);
    const life: Life = { worker, watch, calls: new Map(), outlets: new Map(), counts: noCounts, silentMs: -loadingMs };
    worker.on("message", (message: FromThread) => this.#life === life && this.#hear(life, message));
    worker.on("error", (error) => this.#lose(life, error));
    worker.on("exit", (code) => this.#lose(life, new Error(`it has exited with the code ${code}`)));
    logger.info({ event: "host_started", memoryBytes: limits.memoryBytes }, "the thread of the host has started");
    return life;
  }

  #hear(life: Life, message: FromThread): void {
    life.silentMs = 0;
    switch (message.kind) {
      case "opened":
      case "taken":
      case "refused":
        return settle(life, message);
      case "write": {
        const target = life.outlets.get(message.outlet);
        const flushed = target ? write(target, message.lines) : Promise.resolve();
        if (!message.needsFlushed) return;
        const response: ToThread = { kind: "flushed", outlet: message.outlet };
        return void flushed.then(() => life.worker.postMessage(response));
      }
      case "end":
        life.outlets.get(message.outlet)?.outlet.end();
        return void life.outlets.delete(message.outlet);
      case "ended": {
        // The session has ended, but its response stays open until its last line is written.
        const ended = [...life.outlets.values()].find(
          (one) => one.phase === "open" && one.worker === message.end.worker,
        );
        if (ended) ended.phase = "ended";
        return this.#report(message.end);
      }
      case "counts":
        life.counts = message.counts;
    }
  }

  #lose(life: Life, err: unknown, how = "failed"): void {
    if (this.#life !== life) return;
    const isFull = (err as NodeJS.ErrnoException | null)?.code === "ERR_WORKER_OUT_OF_MEMORY";
    const reason = `The thread of the host has ${isFull ? "run out of memory (--host-memory)" : how}.`;
    this.#options.logger.error({ event: "host_lost", err }, `${reason} The next session starts a new one.`);
    this.#metrics.restarts.inc();
    void this.#end(life, { code: isFull ? "overloaded" : "internal", reason });
  }

  async #end(life: Life, end: End): Promise<void> {
    this.#life = undefined;
    clearInterval(life.watch);
    for (const call of life.calls.values()) call.reject(new SlctError("overloaded", end.reason));
    for (const { outlet, worker, phase } of life.outlets.values()) {
      if (phase === "new") continue;
      if (phase === "open") void outlet.write(`${JSON.stringify({ Is: "end", Code: end.code, Reason: end.reason })}\n`);
      outlet.end();
      if (phase === "open") this.#report({ ...end, worker });
    }
    await life.worker.terminate();
  }

  #report({ worker, code, reason }: SessionEnd): void {
    this.#metrics.countEnd(code);
    const fields = { event: "session_ended", worker, code, reason: reason.slice(0, reasonLengthMax) };
    this.#options.logger[usualEnds.has(code) ? "info" : "warn"](fields, "a session has ended");
  }
}

/** One turn with thousands of commands keeps the thread busy for seconds. Its workers must not take that for a lost host. */
function keepAlive({ outlets }: Life): void {
  for (const target of outlets.values()) {
    if (target.phase !== "open" || target.idleTicks === undefined) continue;
    target.idleTicks += 1;
    if (target.idleTicks >= idleTicksMax) void write(target, emptyLine);
  }
}

async function write(target: SessionOutlet, lines: string): Promise<void> {
  target.idleTicks = undefined;
  await target.outlet.write(lines);
  target.idleTicks = 0;
}

/** Each call of the result gives the processor time of this process since the last call, in ms. */
function processorMeter(): () => number {
  let last = process.cpuUsage();
  return () => {
    const { user, system } = process.cpuUsage(last);
    last = process.cpuUsage();
    return (user + system) / 1000;
  };
}

/** The reasons for which a session ends normally: its worker or the node has stopped. */
const usualEnds: ReadonlySet<string> = new Set(["stopped", "closed", "no_leader"]);

function settle({ calls, outlets }: Life, response: Extract<FromThread, { call: number }>): void {
  const call = calls.get(response.call);
  const opening = outlets.get(response.call);
  calls.delete(response.call);
  if (response.kind === "refused") {
    outlets.delete(response.call);
    const { status, code, message } = response;
    // A plain error is logged, and the client sees nothing of it.
    return call?.reject(code === "internal" ? new Error(message) : refusalOf(status, code, message));
  }
  if (opening) opening.phase = "open";
  call?.resolve(response.kind === "opened" ? response.session : "");
}
