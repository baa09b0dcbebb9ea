/**
 * Gives a process back after an error. If every worker would meet that error again, pauses the process until somebody
 * repairs it.
 */
import type { Client } from "../client.js";
import { isLasting, isSlctError, writeError } from "../values/errors.js";
import { wellFormed } from "../values/excerpt.js";
import { hashOf } from "../../protocol/fingerprint.js";
import type { Lease } from "./lease.js";
import type { Subject } from "./logger.js";
import type { Reports } from "./reports.js";

/**
 * Pauses before a process is offered again. The first is the shortest; each is twice the one before, up to `maxMs`.
 * After another error, the next worker may have better luck. `short` pauses come before the second one.
 */
const pauses = {
  /** The next worker may know the process, and begins at once. By chance the wrong one gets it many times in a row. */
  unknown: { firstMs: 0, short: 12, maxMs: 5000 },
  passing: { firstMs: 50, short: 0, maxMs: 60_000 },
  /** Others are tried first. */
  trial: { firstMs: 100, short: 0, maxMs: 5000 },
} as const;
const secondMs = 100;
/** The most processes whose failures are counted. */
const countedMax = 10_000;
/** `PausedReason` has at most 1,024 characters. */
const reasonLengthMax = 1000;
/** How long a process is given back or paused, before it is left to the end of its lease. */
const patienceMs = 2000;

export interface ReturnsOptions {
  readonly client: Client;
  readonly reports: Reports;
}

export class Returns {
  readonly #options: ReturnsOptions;
  /** How often each process was given back since it got its last result. */
  readonly #counts = new Map<string, { readonly event: number; readonly count: number }>();

  constructor(options: ReturnsOptions) {
    this.#options = options;
  }

  /** Never rejects. If the state cannot be given back, its lock expires. */
  async after(lease: Lease, error: unknown): Promise<void> {
    const { reports } = this.#options;
    if (isSlctError(error, "lock_error", "not_found")) return reports.left("lost", lease.subject, error);
    if (lease.signal.aborted) {
      reports.left("returned", lease.subject, lease.signal.reason);
      return giveBack(lease);
    }
    if (isLasting(error) && (await this.pause(lease.subject, error))) return giveBack(lease);
    reports.left("returned", lease.subject, error);
    await giveBack(lease, this.#pauseMs(lease, isSlctError(error, "unknown_process") ? "unknown" : "passing"));
  }

  /** Pauses a process until somebody resumes it. Returns false if the service cannot do that now. */
  async pause(subject: Subject, error: unknown): Promise<boolean> {
    const { client, reports } = this.#options;
    const text = writeError(error).message || "an error without a message";
    const reason = wellFormed(text.replace(/\s+/g, " ").slice(0, reasonLengthMax));
    return client.pauseState(subject.processId, reason, { timeoutMs: patienceMs }).then(
      () => {
        reports.left("paused", subject, error);
        return true;
      },
      () => false,
    );
  }

  /** To be called if the process must wait until others were tried. */
  async untilTried(lease: Lease): Promise<void> {
    await giveBack(lease, this.#pauseMs(lease, "trial"));
  }

  #pauseMs({ id, event }: Lease, kind: keyof typeof pauses): number {
    const before = this.#counts.get(id);
    const count = before?.event === event ? before.count + 1 : 0;
    if (this.#counts.size >= countedMax) this.#counts.clear();
    this.#counts.set(id, { event, count });
    const { firstMs, short, maxMs } = pauses[kind];
    if (count === 0) return firstMs;
    // With equal pauses, two processes would meet the same two workers in the same order each time.
    if (count <= short) return hashOf(id, count) % secondMs;
    return Math.min(secondMs * 2 ** (count - short - 1), maxMs);
  }
}

export async function giveBack(lease: Lease, delayMs = 0): Promise<void> {
  await lease.release({ delayMs, timeoutMs: patienceMs }).catch(() => undefined);
}
