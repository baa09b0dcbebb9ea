/**
 * The options of a worker that polls, and their defaults.
 */
import { durationMs, limitMs, type Duration } from "../client/duration.js";
import type { Connection } from "./connection.js";
import type { RuntimeOptions } from "./runtime.js";

/** Options of a worker. */
export interface WorkerOptions extends RuntimeOptions, Connection {
  /** The most processes that run at the same time. Waiting ones do not count. Default 100. */
  readonly concurrency?: number;
  /**
   * How long a process stays locked when its worker has crashed, is blocked or is cut off. Then another worker gets it.
   * Default: 30 s, but only 3.5 s after the last pulse, or 2 s after a crash. A worker with a lease of its own sends no pulses.
   */
  readonly lease?: Duration;
  /** How long a put-back waits for the next result. 0: not at all. Default 1 s. */
  readonly linger?: Duration;
  /**
   * Steps that run longer than this are told at once when the process is cancelled or gets other results. Default 1 s.
   */
  readonly newsAfter?: Duration;
  /** Signals of the operating system that stop the worker, such as `["SIGTERM", "SIGINT"]`. Default: none. */
  readonly stopOn?: readonly string[];
  /** How long running processes may continue after a stop. Then they are given back. Default 10 s. */
  readonly grace?: Duration;
}

const defaults = { concurrency: 100, lease: "30s", linger: "1s", newsAfter: "1s", grace: "10s" } as const;
/**
 * A node may freeze while a poll waits there. A process that it was given then is late by this time. So the lock is
 * short until something begins that must not happen twice.
 */
const firstLeaseMs = 4000;

export type Limits = ReturnType<typeof limitsOf>;

/** @throws RangeError for what is no duration */
export function limitsOf(options: WorkerOptions) {
  const { lease, linger, newsAfter, grace } = { ...defaults, ...options };
  return {
    concurrency: options.concurrency ?? defaults.concurrency,
    leaseMs: durationMs(lease),
    firstLeaseMs: Math.min(durationMs(lease), firstLeaseMs),
    lingerMs: durationMs(linger),
    newsAfterMs: durationMs(newsAfter),
    graceMs: limitMs(grace),
  };
}
