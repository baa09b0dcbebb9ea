/**
 * Decides whether a history of one object is linearizable: whether there is an order in which each operation takes
 * effect at a moment between its invocation and its return.
 *
 * This is the search of Wing and Gong with the cache of Lowe, as in Porcupine. It applies any operation that may come
 * next by time to the model, and continues from there. When an operation that has returned cannot be applied, it goes
 * back and tries another order. The cache skips each pair (set of applied operations, model state) that was seen
 * before. An operation that changes nothing is applied as soon as possible, because no order needs it later.
 *
 * Linearizability is local: check each object alone. An operation with an unknown outcome has no output and returns at
 * infinity. So it may take effect at any later time, or after all others, which is the same as never.
 */

export interface Call<I, O> {
  readonly input: I;
  /** Undefined when the outcome is unknown. */
  readonly output?: O | undefined;
  readonly invokedMs: number;
  /** `Infinity` when the outcome is unknown. */
  readonly returnedMs: number;
}

export interface Model<S, I, O> {
  readonly initial: S;
  /**
   * @returns the next state, the same value if nothing changed; undefined if `input` cannot give `output` in this
   * state. An undefined `output` is always possible.
   */
  step(state: S, input: I, output: O | undefined): S | undefined;
  /** Equal states have equal keys. */
  key(state: S): string;
}

export type Verdict<I, O> =
  | { readonly kind: "linearizable" }
  /** `prefix`: the longest order that was found; `stuck`: the calls that had to come next, none of which can. */
  | { readonly kind: "violation"; readonly prefix: readonly Call<I, O>[]; readonly stuck: readonly Call<I, O>[] }
  /** The search took too many steps. */
  | { readonly kind: "undecided" };

/** Steps of the search; a history with few unknown outcomes takes about one per operation. */
const stepsMaxDefault = 20_000_000;
const none = -1;

export function checkLinearizable<S, I, O>(
  model: Model<S, I, O>,
  calls: readonly Call<I, O>[],
  stepsMax = stepsMaxDefault,
): Verdict<I, O> {
  return new Search(model, calls).run(stepsMax);
}

/**
 * The calls, ordered by invocation, and a linked list of their invocations and returns by time. Applied calls are
 * removed from the list.
 */
class Search<S, I, O> {
  readonly #model: Model<S, I, O>;
  readonly #calls: readonly Call<I, O>[];
  /** With c calls, event n is the invocation of call n, event c + n its return, and event 2c the head of the list. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  readonly #applied: { readonly call: number; readonly before: S; readonly highest: number }[] = [];
  readonly #seen = new Set<string>();
  #state: S;
  /** Highest number of an applied call. */
  #highest = none;
  /** Number of calls with a known outcome that are not applied yet. */
  #open: number;
  #longest: number[] = [];
  #stuck: number[] = [];

  constructor(model: Model<S, I, O>, calls: readonly Call<I, O>[]) {
    this.#model = model;
    this.#calls = [...calls].sort((a, b) => a.invokedMs - b.invokedMs);
    this.#state = model.initial;
    const count = this.#calls.length;
    this.#head = 2 * count;
    this.#open = this.#calls.filter(({ returnedMs }) => returnedMs !== Infinity).length;
    this.#next = new Int32Array(2 * count + 1).fill(none);
    this.#previous = new Int32Array(2 * count + 1).fill(none);
    let last = this.#head;
    for (const event of this.#inTime(count)) {
      this.#next[last] = event;
      this.#previous[event] = last;
      last = event;
    }
  }

  run(stepsMax: number): Verdict<I, O> {
    let event = this.#nextOf(this.#head);
    for (let steps = 0; this.#open > 0; steps++) {
      if (steps > stepsMax) return { kind: "undecided" };
      if (event < this.#calls.length && event !== none) {
        event = this.#apply(event) ? this.#nextOf(this.#head) : this.#nextOf(event);
        continue;
      }
      this.#remember();
      const undone = this.#stepBack();
      if (undone === undefined) return this.#violation();
      event = this.#nextOf(undone);
    }
    return { kind: "linearizable" };
  }

  /** At the same time, invocations come before returns, so that these calls count as concurrent. */
  #inTime(count: number): number[] {
    const timeOf = (event: number) =>
      event < count ? (this.#calls[event]?.invokedMs ?? 0) : (this.#calls[event - count]?.returnedMs ?? 0);
    const byTime = (a: number, b: number) => {
      const [at, bt] = [timeOf(a), timeOf(b)];
      return at === bt ? a - b : at < bt ? -1 : 1;
    };
    return Array.from({ length: 2 * count }, (_, event) => event).sort(byTime);
  }

  #apply(call: number): boolean {
    const one = this.#calls[call] as Call<I, O>;
    const after = this.#model.step(this.#state, one.input, one.output);
    // A call with an unknown outcome may be left out, so it is not tried where it changes nothing.
    if (after === undefined || (after === this.#state && one.returnedMs === Infinity)) return false;
    const before = this.#state;
    const highest = this.#highest;
    this.#lift(call);
    this.#state = after;
    this.#highest = Math.max(highest, call);
    const key = this.#key();
    if (this.#seen.has(key)) {
      this.#commit(call);
      this.#state = before;
      this.#highest = highest;
      return false;
    }
    this.#seen.add(key);
    this.#applied.push({ call, before, highest });
    if (one.returnedMs !== Infinity) this.#open--;
    return true;
  }

  /** Undoes calls up to the last one that changed the state, and returns that one; undefined if there is none. */
  #stepBack(): number | undefined {
    for (let last = this.#applied.pop(); last !== undefined; last = this.#applied.pop()) {
      const changed = this.#state !== last.before;
      this.#state = last.before;
      this.#highest = last.highest;
      this.#commit(last.call);
      if (this.#calls[last.call]?.returnedMs !== Infinity) this.#open++;
      if (changed) return last.call;
    }
    return undefined;
  }

  /**
   * The state and the set of applied calls, written as the highest of them and all lower calls that are not applied.
   */
  #key(): string {
    let key = `${this.#highest}`;
    for (let event = this.#nextOf(this.#head); event !== none; event = this.#nextOf(event)) {
      if (event < this.#calls.length && event > this.#highest) break;
      if (event < this.#calls.length) key += ` ${event}`;
    }
    return `${key}:${this.#model.key(this.#state)}`;
  }

  #lift(call: number): void {
    for (const event of [call, call + this.#calls.length]) {
      const [before, after] = [this.#previous[event] ?? none, this.#nextOf(event)];
      this.#next[before] = after;
      if (after !== none) this.#previous[after] = before;
    }
  }

  /** Undoes `#lift`. The linked list needs the opposite order for this. */
  #commit(call: number): void {
    for (const event of [call + this.#calls.length, call]) {
      const [before, after] = [this.#previous[event] ?? none, this.#nextOf(event)];
      this.#next[before] = event;
      if (after !== none) this.#previous[after] = event;
    }
  }

  #nextOf(event: number): number {
    return this.#next[event] ?? none;
  }

  /** Keeps the longest order so far, to report it with a violation. */
  #remember(): void {
    if (this.#stuck.length > 0 && this.#applied.length <= this.#longest.length) return;
    this.#longest = this.#applied.map(({ call }) => call);
    this.#stuck = [];
    for (let event = this.#nextOf(this.#head); event >= 0 && event < this.#calls.length; event = this.#nextOf(event))
      this.#stuck.push(event);
  }

  #violation(): Verdict<I, O> {
    const named = (list: readonly number[]) => list.map((call) => this.#calls[call] as Call<I, O>);
    return { kind: "violation", prefix: named(this.#longest), stuck: named(this.#stuck) };
  }
}
