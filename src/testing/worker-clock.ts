/**
 * The clock of one worker in a test cluster. Virtual time waits for running steps, so a step that hangs could never reach its
 * `timeout` or `heartbeat`. This clock finds such steps by the real time that they take, and virtual time then goes on without them.
 */
import type { Clock } from "../../sdk/client/clock.ts";

/** A healthy step may need so much real time on a busy machine, however short its limit is. */
const realMsMin = 1000;

interface Limit {
  readonly attempt: object;
  leftMs: number;
  /** If this is set, real time counts only while it returns true. */
  readonly isWaiting?: () => boolean;
}

export class WorkerClock implements Clock {
  readonly #time: Clock;
  /** The limits of the running attempts, each with the real time that is left of it. */
  readonly #limits = new Set<Limit>();

  constructor(time: Clock) {
    this.#time = time;
  }

  readonly now = (): number => this.#time.now();
  readonly after = (ms: number, run: () => void): (() => void) => this.#time.after(ms, run);

  readonly afterLimit = (attempt: object, ms: number, run: () => void): (() => void) => {
    const limit = { attempt, leftMs: Math.max(ms, realMsMin) };
    this.#limits.add(limit);
    const cancel = this.#time.after(ms, run);
    return () => {
      this.#limits.delete(limit);
      cancel();
    };
  };

  readonly mayHang = (attempt: object, isWaiting: () => boolean): (() => void) => {
    const limit = { attempt, leftMs: realMsMin, isWaiting };
    this.#limits.add(limit);
    return () => void this.#limits.delete(limit);
  };

  /** Given the number of runs that execute, returns for how many of them virtual time must still wait. */
  awaited(running: number): number {
    if (this.#limits.size === 0) return running;
    const overdue = [...this.#limits].filter(({ leftMs }) => leftMs <= 0);
    return Math.max(0, running - new Set(overdue.map(({ attempt }) => attempt)).size);
  }

  /** @returns whether an attempt has exceeded a limit in this time */
  addRealTime(ms: number): boolean {
    const open = [...this.#limits].filter(({ leftMs, isWaiting }) => leftMs > 0 && (isWaiting?.() ?? true));
    for (const limit of open) limit.leftMs -= ms;
    return open.some(({ leftMs }) => leftMs <= 0);
  }
}
