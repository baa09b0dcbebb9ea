/**
 * Remembers the functions of steps that still run although their attempts have exceeded a time limit. Such a function
 * can still have its effect, so the compensations of its run wait for it.
 */
import type { Clock } from "../../client/clock.ts";
import type * as web from "../../values/web.ts";

/** A function counts for this long after its limit, because it may never end. */
const overdueMsMax = 60_000;

interface Late {
  readonly run: string;
  readonly ended: Promise<unknown>;
  readonly untilMs: number;
}

export class Overdue {
  /** The oldest comes first. */
  readonly #functions = new Set<Late>();

  /** @param running the result of the function */
  add(run: string, running: unknown, nowMs: number): void {
    for (const one of this.#functions) {
      if (one.untilMs > nowMs) break;
      this.#functions.delete(one);
    }
    const ended = Promise.allSettled([running]).then(() => this.#functions.delete(late));
    const late: Late = { run, ended, untilMs: nowMs + overdueMsMax };
    this.#functions.add(late);
  }

  /** Resolves when the functions of this run have ended or no longer count, or at the abort. Undefined if it has none. */
  wait(run: string, clock: Clock, signal: web.AbortSignal): Promise<void> | undefined {
    const nowMs = clock.now();
    const own = [...this.#functions].filter((one) => one.run === run && one.untilMs > nowMs);
    const last = own.at(-1);
    if (last === undefined || signal.aborted) return undefined;
    const { promise, resolve } = Promise.withResolvers<void>();
    const end = () => resolve();
    const stops = [clock.after(last.untilMs - nowMs, end), clock.mayHang?.(last, () => true)];
    signal.addEventListener("abort", end);
    void Promise.all(own.map(({ ended }) => ended)).then(end);
    return promise.finally(() => {
      for (const stop of stops) stop?.();
      signal.removeEventListener("abort", end);
      if (!signal.aborted) for (const one of own) this.#functions.delete(one);
    });
  }
}
