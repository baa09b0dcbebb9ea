/**
 * The event loop of a simulation: a heap of events, ordered by simulated time and then by number.
 *
 * After each event, all promise jobs that are ready run, and only then the next event. So the code of a node can use
 * promises, and a run still depends only on the order of the events.
 */
import { invariant } from "../../protocol/frozen/invariant.ts";

export interface Event {
  readonly atMs: number;
  readonly number: number;
  readonly run: () => void;
  cancelled: boolean;
}

export class Loop {
  #nowMs = 0;
  #number = 0;
  #events = 0;
  readonly #heap: Event[] = [];
  /** Events at the present time, which run before those in the heap. */
  #soon: Event[] = [];
  #soonAt = 0;
  /** Real work in progress. */
  readonly #work = new Set<Promise<void>>();

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Events that have run. */
  get events(): number {
    return this.#events;
  }

  after(delayMs: number, run: () => void): Event {
    return this.at(this.#nowMs + delayMs, run);
  }

  /** Events of one time run in the order in which they were made. A delay could round that time up or down. */
  at(atMs: number, run: () => void): Event {
    const event = { atMs, number: ++this.#number, run, cancelled: false };
    this.#push(event);
    return event;
  }

  soon(run: () => void): Event {
    const event = { atMs: this.#nowMs, number: ++this.#number, run, cancelled: false };
    this.#soon.push(event);
    return event;
  }

  /** Stops simulated time until `work` has ended, for example that of a store on a real disk. */
  hold(work: Promise<unknown>): void {
    const ended: Promise<void> = work.then(
      () => void this.#work.delete(ended),
      () => void this.#work.delete(ended),
    );
    this.#work.add(ended);
  }

  /** The real work in progress. If undefined, the next event may run. */
  get work(): Promise<unknown> | undefined {
    return this.#work.size === 0 ? undefined : Promise.all(this.#work);
  }

  /** @returns false when no event is left before `untilMs` */
  step(untilMs: number): boolean {
    const event = this.#next(untilMs);
    if (event === undefined) return false;
    this.#events += 1;
    event.run();
    return true;
  }

  #next(untilMs: number): Event | undefined {
    for (;;) {
      let event = this.#soon[this.#soonAt];
      if (event !== undefined) {
        this.#soonAt += 1;
        if (this.#soonAt === this.#soon.length) {
          this.#soon = [];
          this.#soonAt = 0;
        }
      } else {
        event = this.#heap[0];
        if (event === undefined || event.atMs > untilMs) return undefined;
        this.#pop();
        this.#nowMs = event.atMs;
      }
      if (!event.cancelled) return event;
    }
  }

  #push(event: Event): void {
    const heap = this.#heap;
    let at = heap.length;
    while (at > 0) {
      const above = (at - 1) >> 1;
      const other = heap[above] as Event;
      if (isBefore(other, event)) break;
      heap[at] = other;
      at = above;
    }
    heap[at] = event;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Event;
    const { length } = heap;
    if (length === 0) return;
    let at = 0;
    for (;;) {
      let below = 2 * at + 1;
      if (below >= length) break;
      if (below + 1 < length && isBefore(heap[below + 1] as Event, heap[below] as Event)) below += 1;
      if (isBefore(last, heap[below] as Event)) break;
      heap[at] = heap[below] as Event;
      at = below;
    }
    heap[at] = last;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.number < b.number);
}

/** Runs all ready promise jobs, and those that follow from them. This is an internal function of Node.js. */
export const settle = (process as unknown as { readonly _tickCallback: () => void })._tickCallback.bind(process);

/**
 * Runs the steps of a simulation outside of promise jobs, because {@link settle} works only there. Each step yields the
 * real work that the next one waits for.
 */
export function outsideJobs<T>(steps: Iterator<Promise<unknown>, T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const take = (): void => {
      try {
        let settled = false;
        void Promise.resolve().then(() => (settled = true));
        settle();
        invariant(settled, "this Node does not run promise jobs on demand");
        const { done, value } = steps.next();
        if (done === true) return resolve(value);
        // Pending promises alone do not keep this process alive.
        const awake = setInterval(() => undefined, 60_000);
        value.finally(() => clearInterval(awake)).then(() => setImmediate(take), reject);
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    };
    setImmediate(take);
  });
}
