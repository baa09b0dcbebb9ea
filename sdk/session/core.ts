/**
 * What all parts of a session share: the time, the requests under way, the slots, and the effects for the driver.
 */
import { isSlctError } from "../values/errors.js";
import type { WorkerHistory } from "./worker-history.js";
import type { Call, Effect, Delivery, Outcome, Report, RequestId, Settings } from "./types.js";

/** The part of the session that waits for the answer of a request. */
export interface Asker {
  responded(request: RequestId, call: Call, outcome: Outcome): void;
}

/**
 * A node may freeze while a poll waits there. A run that it was given then is late by this time. So the lease is short
 * until something begins that must not happen twice.
 */
const firstLeaseMs = 4000;

export class Core {
  readonly settings: Settings;
  readonly experience: WorkerHistory;
  readonly firstLeaseMs: number;
  /** `draining`: it has stopped polling, and still takes what arrives. `closing`: it only lets its runs go. */
  mode: "new" | "serving" | "called" | "draining" | "closing" | "stopped" = "new";
  /** It never goes back, also if the clock does. */
  nowMs = 0;
  /** The clock of the worker, to compare with that of the service. */
  clockMs: number | undefined;
  readonly requests = new Map<RequestId, { readonly asker: Asker | undefined; readonly call: Call }>();
  /** The hand-outs that use a slot, and those whose put-back waits for the next result. */
  readonly running = new Set<Delivery>();
  readonly lingering = new Set<Delivery>();
  effects: Effect[] = [];
  #count = 0;

  constructor(settings: Settings, history: WorkerHistory) {
    this.settings = settings;
    this.experience = history;
    this.firstLeaseMs = Math.min(settings.leaseMs, firstLeaseMs);
  }

  get isStopping(): boolean {
    return this.mode === "draining" || this.mode === "closing";
  }

  /** A number that nothing else in this session has. */
  next(): number {
    return ++this.#count;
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
   * Whether the request is to be repeated without its wait; reports that. A token may allow fewer waits than a worker has,
   * and its own polls hold the places, so a retry would be refused again.
   */
  isWaitRefused({ waitMs }: Call, outcome: Outcome): boolean {
    if (!waitMs || !("error" in outcome) || !isSlctError(outcome.error) || outcome.error.status !== 429) return false;
    this.report({ kind: "waitRefused", error: outcome.error });
    return true;
  }
}
