/**
 * Tells the service every second that a worker is alive, so that other workers get its runs soon when it is not.
 *
 * One heartbeat thread does so for all workers of the program. It continues while a step blocks the event loop, and
 * stops when the program crashes or freezes. A runtime without worker threads sends no heartbeats, and leases then last
 * for their whole time.
 */
import type { Client } from "../client.ts";
import { systemClock } from "../client/clock.ts";
import { workerHeader } from "../client/http/request.ts";
import { onMove, targetOf, type Target } from "../client/http/target.ts";

export interface WorkerHeartbeat {
  /** Resolves when the service knows the worker, or after a short time. */
  readonly begun: Promise<void>;
  stop(): void;
}

/** The part of a `Worker` of Node that is used. */
interface HeartbeatThread {
  postMessage(order: WorkerHeartbeatOrder): void;
  terminate(): unknown;
}

const beginMsMax = 1000;
const noHeartbeats = "this worker sends no heartbeats: after a crash its runs wait for the end of their lease";
const source = `(${workerHeartbeatThread.toString()})()`;

/** The workers that send heartbeats, each with the function that takes its reports. */
const beating = new Map<string, (failure?: string) => void>();
let heartbeatThread: HeartbeatThread | undefined;

/** @param warn is called if the heartbeat thread fails, or cannot reach the nodes that the client reaches */
export function startWorkerHeartbeat(
  client: Client,
  worker: string,
  warn: (message: string) => void,
): WorkerHeartbeat | undefined {
  const target = targetOf(client);
  if (target === undefined) return undefined;
  heartbeatThread ??= startHeartbeatThread(warn);
  if (heartbeatThread === undefined) return undefined;
  const aim = () => {
    const { endpoints, headers, tokenFile, isDirect, isAway } = targetOf(client) ?? target;
    const own = { endpoints, tokenFile, isDirect, headers: { ...headers, "slct-worker": workerHeader(worker) } };
    heartbeatThread?.postMessage(isAway ? { worker } : { worker, target: own });
  };
  aim();
  const stopFollowing = onMove(client, aim);
  const onFailure = failureJudge(client, warn);
  const begun = new Promise<void>((resolve) =>
    beating.set(worker, (failure) => (failure === undefined ? resolve() : onFailure(failure))),
  );
  const onBegun = () => beating.get(worker)?.();
  const stop = () => {
    onBegun();
    stopFollowing();
    beating.delete(worker);
    heartbeatThread?.postMessage({ worker });
    if (beating.size > 0) return;
    void heartbeatThread?.terminate();
    heartbeatThread = undefined;
  };
  const cancelTimer = systemClock.after(beginMsMax, onBegun);
  return { begun: begun.then(cancelTimer), stop };
}

/**
 * Warns once if heartbeats still fail after the client has reached a node. The thread has neither the dispatcher of the
 * program nor its certificates. A heartbeat from this thread would stop in a long step, and the worker would count as dead.
 */
function failureJudge(client: Client, warn: (message: string) => void): (failure: string) => void {
  let state: "unknown" | "reachable" | "warned" = "unknown";
  return (failure) => {
    if (state === "reachable") {
      const advice = "Give a proxy in NODE_USE_ENV_PROXY and HTTPS_PROXY, and an authority in NODE_EXTRA_CA_CERTS";
      warn(`${noHeartbeats} (${failure}). ${advice}`);
      state = "warned";
    }
    if (state === "warned") return;
    client.health({ ready: true, retry: false, timeoutMs: beginMsMax }).then(
      () => (state = state === "unknown" ? "reachable" : state),
      () => undefined,
    );
  };
}

function startHeartbeatThread(warn: (message: string) => void): HeartbeatThread | undefined {
  const { process } = globalThis as { process?: Partial<typeof globalThis.process> };
  const onError = (error: unknown) => warn(`${noHeartbeats} (${String(error)})`);
  try {
    const workerThreads = process?.getBuiltinModule?.("worker_threads");
    // The heartbeat thread does not need the loaders and tracers of the program.
    const env = { ...process?.env, NODE_OPTIONS: "" };
    const started = workerThreads && new workerThreads.Worker(source, { eval: true, execArgv: [], env });
    started
      ?.on("error", onError)
      .on("message", ([worker, failure]: [string, string?]) => beating.get(worker)?.(failure));
    started?.unref();
    return started;
  } catch (error) {
    return void onError(error);
  }
}

/**
 * Begins the heartbeats of a worker, or ends them if it has no target. The heartbeat thread sends `[worker]` back when a
 * node has responded. Until a heartbeat has succeeded, it sends `[worker, failure]` every few seconds.
 */
interface WorkerHeartbeatOrder {
  readonly worker: string;
  readonly target?: Target;
}

/**
 * The program of the heartbeat thread. It runs from its own source text, so that it needs no file after bundling. It
 * must therefore use nothing else of this module, and have no named functions: bundlers that keep names add a helper to
 * those.
 */
function workerHeartbeatThread(): void {
  const everyMs = 1000;
  const responseMsMax = 5000;
  const failuresPerReport = 5;
  const { process } = globalThis;
  const { parentPort } = process.getBuiltinModule("worker_threads");
  const timers = new Map<string, ReturnType<typeof setInterval>>();
  const directAgent = new (process.getBuiltinModule("http").Agent)({ keepAlive: true });

  parentPort?.on("message", ({ worker, target }: WorkerHeartbeatOrder) => {
    clearInterval(timers.get(worker));
    timers.delete(worker);
    if (target === undefined) return;
    const { endpoints, tokenFile, isDirect } = target;
    const headers = { ...target.headers };
    let at = -1;
    let isFirst = true;
    /** Undefined after the first success. */
    let failures: number | undefined = 0;
    /**
     * The node that responded last. Each heartbeat clears it, so a node that is silent or refuses does not get the next
     * one.
     */
    let responding: number | undefined;
    const workerHeartbeat = {
      /** The program may be busy or idle during a rotation, so this thread reads the token by itself. */
      readToken(file: string): void {
        try {
          const text = process.getBuiltinModule("fs").readFileSync(file, "utf8");
          const [, token] = /^\s*([!-~]+)[ \t]*(?:[\r\n]|$)/.exec(text) ?? [];
          if (token !== undefined) headers["authorization"] = `Bearer ${token}`;
        } catch {
          // The last token stays, and the client reports the file if a node refuses that token.
        }
      },
      fail(reason: string): void {
        if (failures !== undefined && ++failures % failuresPerReport === 0) parentPort.postMessage([worker, reason]);
      },
      send(triesLeft: number): void {
        if (tokenFile !== undefined) workerHeartbeat.readToken(tokenFile);
        at = responding ?? (at + 1) % endpoints.length;
        const own = at;
        responding = undefined;
        const url = new URL(`${endpoints[own]}/pulse`);
        const http = process.getBuiltinModule(url.protocol === "https:" ? "https" : "http");
        const signal = AbortSignal.timeout(responseMsMax);
        const agent = isDirect ? directAgent : undefined;
        const request = http.request(url, { method: "POST", headers, signal, agent }, (response) => {
          if (response.resume().statusCode === 200) {
            responding = own;
            failures = undefined;
          } else workerHeartbeat.fail(`HTTP ${response.statusCode}`);
          if (isFirst) parentPort.postMessage([worker]);
          isFirst = false;
        });
        request.end().on("error", ({ message, code }: NodeJS.ErrnoException) => {
          if (!signal.aborted && triesLeft > 1) workerHeartbeat.send(triesLeft - 1);
          else workerHeartbeat.fail(message || String(code));
        });
      },
    };
    timers.set(
      worker,
      setInterval(() => workerHeartbeat.send(endpoints.length), everyMs),
    );
    workerHeartbeat.send(endpoints.length);
  });
}
