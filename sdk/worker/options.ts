/**
 * The options of a worker that polls: their defaults, and their check.
 */
import { codecKind, transportKinds } from "../client/checks.ts";
import { systemClock } from "../client/clock.ts";
import { durationMs, limitMs, type Duration } from "../values/duration.ts";
import { anyText, anything, atLeast, callable, count, duration, isRecord, kind, listOf } from "../values/options.ts";
import { oneOf, record, text, timeLimit, checkOptions, type Kinds, type KindsOf } from "../values/options.ts";
import type { Settings } from "../session/types.ts";
import type { Connection } from "./connection.ts";
import type { RuntimeOptions } from "./runtime.ts";

/** Options of a worker. */
export interface WorkerOptions extends RuntimeOptions, Connection {
  /** The most runs that execute at the same time. Waiting runs do not count. Default 100. */
  readonly concurrency?: number;
  /**
   * How long other workers wait before they take over the runs of a silent worker. With this option, the worker sends
   * no heartbeats. Default: 30 s.
   * @see docs/sdk/workers.md#when-a-worker-dies
   * @remarks
   * A second thread sends the heartbeats directly to the nodes, without a dispatcher of undici. A worker sends none if
   * its `client` has your own `fetch`, or if the runtime lacks `node:worker_threads`. A worker that blocks its event
   * loop can lose a run that it has just received after 4 s.
   */
  readonly lease?: Duration;
  /**
   * How long the commit of a run waits for the run's next event. If that comes in time, the run usually continues on
   * this worker. 0 turns this off. Default 1 s.
   */
  readonly linger?: Duration;
  /**
   * When a step has run for this time, the worker begins to watch its run. So the step notices a cancellation, or
   * another case of its select. Default 1 s.
   */
  readonly newsAfter?: Duration;
  /** The signals of the operating system that stop the worker. Default: SIGTERM and SIGINT. */
  readonly stopOn?: readonly string[];
  /** How long runs may continue after a stop. Then the worker aborts their steps and releases them. Default 10 s. */
  readonly grace?: Duration;
}

const defaults = { concurrency: 100, lease: "30s", linger: "1s", newsAfter: "1s", grace: "10s" } as const;
/**
 * Worker heartbeats, probes, the last waits of a stop and the grace after a signal need time that passes by itself. So they are off with the
 * clock of a test, which stands still.
 */
const timings = {
  real: { hasWorkerHeartbeat: true, drainMs: 200, lastWaitMs: 1, probeEveryMs: 5000, stopOn: undefined },
  given: { hasWorkerHeartbeat: false, drainMs: 0, lastWaitMs: 0, probeEveryMs: Infinity, stopOn: [] },
} as const;

const { endpoints, token, tokenFile, namespace, clock } = transportKinds;
const definitionWith = (field: string) =>
  kind("a definition", (value) => isRecord(value) && "run" in value && field in value);

/** The options that workers and handlers share. */
export const runtimeKinds: KindsOf<RuntimeOptions & Connection> = {
  workflows: listOf("workflows, such as `[order, ...mail.workflows]`", definitionWith("name")),
  activities: listOf("results of `implement`", definitionWith("activity")),
  endpoints,
  token,
  tokenFile,
  namespace,
  client: record,
  name: anyText,
  clock,
  interceptors: listOf("interceptors", record),
  codec: codecKind,
  guard: oneOf("throw", "off"),
  cached: atLeast(0),
  foreignMs: atLeast(0),
  logger: anything,
  warn: callable,
  metrics: record,
  onLate: callable,
};

const workerKinds: KindsOf<WorkerOptions> = {
  ...runtimeKinds,
  concurrency: count,
  lease: timeLimit,
  linger: duration,
  newsAfter: duration,
  grace: duration,
  stopOn: listOf("names of signals", text),
};

/**
 * Call this before the options are used.
 * @throws SlctError `bad_request`; TypeError for an interceptor with the hook `process`
 */
export function checkWorkerOptions(where: string, options: RuntimeOptions & Connection, kinds: Kinds): void {
  checkOptions(where, options, kinds);
  if ([options.interceptors].flat().some((one) => "process" in Object(one)))
    throw new TypeError(`${where}: rename the hook \`process\` of an interceptor to \`workflow\``);
}

/**
 * Turns the options into the settings of a session.
 * @throws SlctError `bad_request`
 */
export function settingsOf(
  options: WorkerOptions,
): Omit<Settings, "names" | "hasOwnName"> & { hasWorkerHeartbeat: boolean; stopOn: WorkerOptions["stopOn"] } {
  checkWorkerOptions("worker", options, workerKinds);
  const { lease = defaults.lease, linger = defaults.linger } = options;
  const { newsAfter = defaults.newsAfter, grace = defaults.grace } = options;
  const timing = timings[(options.clock ?? systemClock) === systemClock ? "real" : "given"];
  return {
    ...timing,
    hasWorkerHeartbeat: timing.hasWorkerHeartbeat && options.lease === undefined,
    stopOn: options.stopOn ?? timing.stopOn,
    concurrency: options.concurrency ?? defaults.concurrency,
    leaseMs: durationMs(lease),
    lingerMs: durationMs(linger),
    newsAfterMs: durationMs(newsAfter),
    graceMs: limitMs(grace),
  };
}
