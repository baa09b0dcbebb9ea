/**
 * A worker: a session that polls, with its driver, its name and its heartbeats.
 */
// The declarations bring this library, so that a project without it compiles too.
/// <reference lib="esnext.disposable" preserve="true" />
import { assemble, type Identity } from "./assemble.ts";
import { clientOf, uniqueName } from "./connection.ts";
import type { Measured } from "./telemetry/metrics.ts";
import { settingsOf, type WorkerOptions } from "./options.ts";
import { stopAtSignals } from "./stop-signals.ts";
import { startWorkerHeartbeat, type WorkerHeartbeat } from "./worker-heartbeat.ts";
import type { Runtime } from "./runtime.ts";

/** A running worker. Made by {@link worker}. */
export interface Worker {
  /** The number of runs that execute now. */
  readonly running: number;
  /** Takes no new tasks, and resolves when all runs are committed or released. `await using` calls it. */
  stop(): Promise<void>;
  /** Resolves when the worker has stopped. */
  readonly stopped: Promise<void>;
  /** Calls `stop`, so that `await using running = worker(…)` stops the worker at the end of its block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a worker, which polls for runs and executes them until it is stopped.
 * @throws TypeError without endpoints or a client; SlctError `bad_request` if a workflow is given twice in the same
 *   version; Error if an activity is given twice
 * @see docs/sdk/workers.md
 */
export function worker(options: WorkerOptions): Worker {
  const { hasWorkerHeartbeat, stopOn, ...settings } = settingsOf(options);
  const client = clientOf("a worker", options);
  const name = hasWorkerHeartbeat ? uniqueName(options) : options.name;
  let workerHeartbeat: WorkerHeartbeat | undefined;
  const identify = ({ warn }: Runtime): Identity => {
    workerHeartbeat = hasWorkerHeartbeat ? startWorkerHeartbeat(client, name as string, warn) : undefined;
    return { worker: workerHeartbeat ? name : options.name, hasOwnName: workerHeartbeat !== undefined };
  };
  const { runtime, driver, declaring } = assemble({ ...options, name }, { client, settings, identify });
  const ignoreSignals = stopAtSignals(() => started.stop(), stopOn);
  const started: Worker & Measured = {
    slots: settings.concurrency,
    get running() {
      return driver.running;
    },
    stop: () => {
      declaring.stop();
      driver.step({ kind: "stop" });
      return started.stopped;
    },
    stopped: driver.stopped.then(() => {
      ignoreSignals();
      workerHeartbeat?.stop();
      runtime.reports.end(started);
    }),
    [Symbol.asyncDispose]: () => started.stop(),
  };
  runtime.reports.begin(started);
  // The first poll waits until the caller has the worker, the service would notice a crash, and the cluster has the
  // worker's limits.
  void Promise.all([workerHeartbeat?.begun, declaring.begun]).then(() => driver.step({ kind: "start" }));
  return started;
}
