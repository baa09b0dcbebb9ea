/**
 * Time that stands still until a test moves it. All timers of the engine, requests, clients and workers are in one
 * queue. The real timers of the machine are here too.
 */
import type { Time } from "../../cluster/environment.ts";
import type { Clock } from "../../sdk/client/clock.ts";
import { Sorted } from "./sorted.ts";

// The real timers are taken before a test can replace the global ones by faked ones.
const { setImmediate: soon, setTimeout: later } = globalThis;
export const nextTurn = () => new Promise<void>((resolve) => void soon(resolve));
export const nextMillisecond = () => new Promise<void>((resolve) => void later(resolve, 1));

export const realMs = performance.now.bind(performance);

/** How long this process has computed so far. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

interface Timer {
  readonly atMs: number;
  readonly run: () => void;
  cancelled: boolean;
}

/** 2030-01-01T00:00:00Z. Always the same, so that no test depends on the current date. */
const beginMs = 1_893_456_000_000;

const isBefore = (a: Timer, b: Timer) => a.atMs < b.atMs;

/** A clock that stands still until the test advances it. */
export class VirtualTime implements Time, Clock {
  #nowMs = beginMs;
  readonly #timers = new Sorted(isBefore);
  readonly #patient = new Sorted(isBefore);

  /** @internal The test cluster sets this, because only it knows when time may move. */
  hold?: NonNullable<Clock["hold"]>;

  readonly now = (): number => this.#nowMs;
  readonly wallMs = this.now;
  readonly nowMs = this.now;
  readonly soon = (run: () => void): void => void soon(run);
  readonly after = (ms: number, run: () => void): (() => void) => this.#set(this.#timers, ms, run);

  readonly every = (ms: number, run: () => void): (() => void) => {
    let cancel: () => void;
    const begin = () => {
      cancel = this.after(ms, () => {
        begin();
        run();
      });
    };
    begin();
    return () => cancel();
  };

  /**
   * The clock of long polls. A poll that ends without a result is only repeated, so its timer does not stop the clock:
   * it fires after time has moved past it. So days can pass without a poll every 30 seconds.
   */
  readonly pollTime: Time = {
    wallMs: this.now,
    nowMs: this.now,
    every: this.every,
    soon: this.soon,
    after: (ms, run) => this.#set(this.#patient, ms, run),
  };

  /** When the next timer is due. */
  get nextMs(): number | undefined {
    return next(this.#timers)?.atMs;
  }

  /** Moves time to `toMs` and runs the first timer that is due. Returns false if there is none. */
  step(toMs: number): boolean {
    this.#nowMs = Math.max(this.#nowMs, toMs);
    return this.#fire(this.#timers);
  }

  /** Ends the first long poll that is overdue. Returns false if there is none. */
  endPoll(): boolean {
    return this.#fire(this.#patient);
  }

  #set(queue: Sorted<Timer>, ms: number, run: () => void): () => void {
    if (ms === Infinity) return () => undefined;
    const timer: Timer = { atMs: this.#nowMs + Math.max(0, ms), run, cancelled: false };
    // Timers that are due at once fire without a move of time.
    if (ms <= 0) this.soon(() => timer.cancelled || run());
    else queue.add(timer);
    return () => {
      timer.cancelled = true;
    };
  }

  #fire(queue: Sorted<Timer>): boolean {
    const timer = next(queue);
    if (timer === undefined || timer.atMs > this.#nowMs) return false;
    queue.takeFirst();
    timer.run();
    return true;
  }
}

function next(queue: Sorted<Timer>): Timer | undefined {
  while (queue.first?.cancelled) queue.takeFirst();
  return queue.first;
}
