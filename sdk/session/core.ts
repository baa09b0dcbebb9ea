/**
 * What all parts of a session share: the time, the requests under way, the slots, and the effects for the driver.
 */
import { isSlctError } from "../values/errors.ts";
import type { WorkerHistory } from "./worker-history.ts";
import type { Call, Effect, Delivery, Outcome, Report, RequestId, Settings } from "./types.ts";

/** The part of the session that waits for the response of a request. */
export interface Asker {
  responded(request: RequestId, call: Call, outcome: Outcome): void;
}

/**
 * A node may freeze while a poll waits there. A run that the poll was given then is delayed by this time. So the first
 * lease is short, and is extended before anything begins that must not happen twice.
 */
const firstLeaseMs = 4000;

export class Core {
  readonly settings: Settings;
  readonly history: WorkerHistory;
  readonly firstLeaseMs: number;
  /**
   * A `draining` session sends no new polls, but still takes what arrives. A `closing` one only finishes or releases
   * its runs. A `called` one serves a single callback.
   */
  mode: "new" | "serving" | "called" | "draining" | "closing" | "stopped" = "new";
  /** The time of the session. It never goes back, even if the clock does. */
  nowMs = 0;
  /** The clock of the worker, to compare with that of the service. */
  clockMs: number | undefined;
  readonly requests = new Map<RequestId, { readonly asker: Asker | undefined; readonly call: Call }>();
  /** The deliveries that use a slot. */
  readonly running = new Set<Delivery>();
  /** The slots that are used without a delivery. */
  occupied = 0;
  /** The final commits that use no slot: those that wait for the next result, and others. Each set has up to `concurrency`. */
  readonly lingering = new Set<Delivery>();
  readonly committing = new Set<Delivery>();
  effects: Effect[] = [];
  #count = 0;
  #changes = 0;

  constructor(settings: Settings, history: WorkerHistory) {
    this.settings = settings;
    this.history = history;
    this.firstLeaseMs = Math.min(settings.leaseMs, firstLeaseMs);
  }

  get isStopping(): boolean {
    return this.mode === "draining" || this.mode === "closing";
  }

  /** A number that nothing else in this session has. */
  next(): number {
    return ++this.#count;
  }

  nextChange(): number {
    return ++this.#changes;
  }

  send(asker: Asker | undefined, call: Call): RequestId {
    const request = this.next();
    this.requests.set(request, { asker, call });
    this.effects.push({ kind: "request", request, call });
    return request;
  }

  cancel(request: RequestId | undefined): void {
    if (request !== undefined && this.requests.delete(request)) this.effects.push({ kind: "cancel", request });
  }

  report(report: Report): void {
    this.effects.push({ kind: "report", report });
  }

  /**
   * Whether the service has refused the wait of this request, so that it must be repeated without one. It also reports
   * that. A token may allow fewer waits than a worker has, and the worker's own polls use them up, so a plain retry
   * would be refused again.
   */
  isWaitRefused({ waitMs }: Call, outcome: Outcome): boolean {
    if (!waitMs || !("error" in outcome) || !isSlctError(outcome.error) || outcome.error.status !== 429) return false;
    this.report({ kind: "waitRefused", error: outcome.error });
    return true;
  }
}
