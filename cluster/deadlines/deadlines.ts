/**
 * The next deadlines of one kind. They become due in the order of time, and then take turns by namespace.
 *
 * Only those of the next minute are in memory, and a limited number of them. The others are read from the store when their turn comes
 * near. A range of keys has deadlines of several kinds, so a scan may pass over many records to find a few.
 */
import TinyQueue from "tinyqueue";
import { dueOf } from "../../select/keys.ts";
import type { Deadline } from "../../select/timers/timer.ts";
import type { Store } from "../storage.ts";
import { armedOf, compareArmed, DueDeadlines, type Armed } from "./due-deadlines.ts";

export interface DeadlinesOptions {
  readonly store: Pick<Store, "range" | "get">;
  /** The key of a deadline in the range that it reads. */
  readonly keyOf: (dueMs: number, seq: number) => string;
  readonly isWanted: (deadline: Deadline) => boolean;
  /** Nobody waits for removals, so those need not be read ahead for their turns. */
  readonly takesTurns?: true;
  /** The clock that stamps the entries, in ms. It never goes back. */
  readonly clock: () => number;
  /** Called when further deadlines were read. */
  readonly onRead: () => void;
  readonly onError: (error: unknown) => void;
}

/** Deadlines that end within this time are kept in memory. */
const aheadMs = 60_000;
/** How many are read into memory. New ones may double that number. */
const nearMax = 20_000;
/** Records read from disk at once. Decoding them blocks everything else for some milliseconds. */
const pageMax = 1000;
/** How many due deadlines take turns, in about 50 MiB. Further ones wait in the order of time. */
const dueMax = 500_000;
/** How many begin to take turns at once. */
const movedMax = 5000;

export class Deadlines {
  readonly #options: DeadlinesOptions;
  #near = new TinyQueue<Armed>([], compareArmed);
  #due = new DueDeadlines();
  /** `#near` and `#due` have exactly the deadlines before this key. It is empty while no deadlines are wanted. */
  #horizon = "";
  /** Position of a running scan. Later deadlines have to wait, because deadlines are taken in order. */
  #scannedTo: string | undefined;
  /** The last key that has become due: a scan may bring it a second time. */
  #taken = "";
  /** Counts starts and stops. A scan ends when it sees another number. */
  #reign = 0;

  constructor(options: DeadlinesOptions) {
    this.#options = options;
  }

  get isOpen(): boolean {
    return this.#horizon !== "";
  }

  /** The next deadline that may be taken, whether or not it is due. */
  get next(): string | undefined {
    return (this.#due.next ?? this.#nextNear)?.key;
  }

  get #nextNear(): Armed | undefined {
    const one = this.#near.peek();
    return one === undefined || (this.#scannedTo !== undefined && one.key >= this.#scannedTo) ? undefined : one;
  }

  /** Begins with the earliest deadline. Resolves when those of the next minute are in memory, or as many as may be. */
  start(): Promise<void> {
    this.stop();
    this.#horizon = this.#options.keyOf(0, 0);
    return this.#read();
  }

  stop(): void {
    this.#reign++;
    this.#horizon = "";
    this.#near = new TinyQueue<Armed>([], compareArmed);
    this.#due = new DueDeadlines();
    this.#scannedTo = undefined;
    this.#taken = "";
  }

  /** Whether a new deadline has to be added. Later ones will be read from the store. */
  covers(key: string): boolean {
    return key < this.#horizon && key.startsWith(this.#horizon.slice(0, 1));
  }

  add(key: string, deadline: Deadline): void {
    if (!this.covers(key)) return;
    this.#near.push(armedOf(key, deadline));
    if (this.#near.length > 2 * nearMax) this.#leave(this.#near.data.toSorted(compareArmed)[nearMax]?.key ?? key);
  }

  /** Takes the deadlines that are due, except those that were disarmed. It looks at `max` of them. */
  takeDue(max: number): Armed[] {
    this.#moveDue(this.#options.takesTurns ? Math.min(movedMax, dueMax - this.#due.size) : max - this.#due.size);
    const taken = Array.from({ length: Math.min(max, this.#due.size) }, () => this.#due.take() ?? []).flat();
    return taken.filter(({ key }) => this.#options.store.get(key) !== undefined).sort(compareArmed);
  }

  /** Queues deadlines again that were taken, but whose entry has failed. */
  restore(due: readonly Armed[]): void {
    for (const one of due) this.#due.add(one);
  }

  #moveDue(max: number): void {
    const nowMs = this.#options.clock();
    for (let moved = 0, one = this.#nextNear; moved < max && one && dueOf(one.key) <= nowMs; one = this.#nextNear) {
      this.#near.pop();
      if (one.key !== this.#taken) this.#due.add(one);
      this.#taken = one.key;
      moved++;
    }
  }

  /** Reads further deadlines from the store if some of the near future may be missing in memory. */
  readAhead(): void {
    if (!this.isOpen || this.#scannedTo !== undefined || this.#near.length > nearMax / 2) return;
    if (dueOf(this.#horizon) - this.#options.clock() < aheadMs / 2) void this.#read();
  }

  async #read(): Promise<void> {
    const { store, keyOf, isWanted, clock, onRead, onError } = this.#options;
    const reign = this.#reign;
    let gte = this.#horizon;
    this.#scannedTo = gte;
    // Set before the scan: new deadlines go to memory from now on. One that is found twice does no harm.
    const lt = keyOf(clock() + aheadMs, 0);
    this.#horizon = lt;
    try {
      while (gte < this.#horizon) {
        const page = await store.range({ gte, lt, limit: pageMax });
        if (reign !== this.#reign) return;
        for (const [key, deadline] of page as [string, Deadline][])
          if (isWanted(deadline)) this.#near.push(armedOf(key, deadline));
        if (page.length < pageMax) break;
        gte = `${page.at(-1)?.[0]}\0`;
        this.#scannedTo = gte;
        if (this.#near.length > nearMax && gte < this.#horizon) this.#leave(gte);
        onRead();
      }
    } catch (error) {
      // The store may be closed while it is read.
      if (reign !== this.#reign) return;
      onError(error);
      this.#leave(gte);
    }
    this.#scannedTo = undefined;
    onRead();
  }

  /** Forgets the deadlines from `key` on; they are read again later. */
  #leave(key: string): void {
    this.#horizon = key;
    this.#near = new TinyQueue(
      this.#near.data.filter((one) => one.key < key),
      compareArmed,
    );
  }
}
