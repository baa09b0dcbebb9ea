/**
 * The next deadlines of one kind, in the order of time.
 *
 * Only those of the next minute are in memory, and a limited number of them. The others are read from the store when their turn comes
 * near. A range of keys has deadlines of several kinds, so a scan may pass over many records to find a few.
 */
import TinyQueue from "tinyqueue";
import { dueOf } from "../../select/keys.js";
import type { Deadline } from "../../select/timers/timer.js";
import type { Store } from "../storage.js";

export interface DeadlinesOptions {
  readonly store: Pick<Store, "range" | "get">;
  /** The key of a deadline in the range that it reads. */
  readonly keyOf: (dueMs: number, seq: number) => string;
  readonly isWanted: (deadline: Deadline) => boolean;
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

export class Deadlines {
  readonly #options: DeadlinesOptions;
  #near = new TinyQueue<string>([], compareDeadlines);
  /** `#near` has exactly the deadlines before this key. It is empty while no deadlines are wanted. */
  #horizon = "";
  /** Position of a running scan. Later deadlines have to wait, because deadlines are taken in order. */
  #scannedTo: string | undefined;
  /** The last key taken: a scan may bring it a second time. */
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
    const key = this.#near.peek();
    return key === undefined || (this.#scannedTo !== undefined && key >= this.#scannedTo) ? undefined : key;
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
    this.#near = new TinyQueue<string>([], compareDeadlines);
    this.#scannedTo = undefined;
    this.#taken = "";
  }

  /** Whether a new deadline has to be added. Later ones will be read from the store. */
  covers(key: string): boolean {
    return key < this.#horizon && key.startsWith(this.#horizon.slice(0, 1));
  }

  add(key: string): void {
    if (!this.covers(key)) return;
    this.#near.push(key);
    if (this.#near.length > 2 * nearMax) this.#leave([...this.#near.data].sort(compareDeadlines)[nearMax] ?? key);
  }

  /** Takes the deadlines that are due, except those that were disarmed. It looks at `max` of them. */
  takeDue(max: number): string[] {
    const { store, clock } = this.#options;
    const nowMs = clock();
    const due: string[] = [];
    for (let looked = 0; looked < max; looked++) {
      const key = this.next;
      if (key === undefined || dueOf(key) > nowMs) break;
      this.#near.pop();
      if (key !== this.#taken && store.get(key) !== undefined) due.push(key);
      this.#taken = key;
    }
    return due;
  }

  /** Queues deadlines again that were taken, but whose entry has failed. */
  restore(due: readonly string[]): void {
    this.#taken = "";
    for (const key of due) this.add(key);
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
        for (const [key, deadline] of page) if (isWanted(deadline as Deadline)) this.#near.push(key);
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
      this.#near.data.filter((one) => one < key),
      compareDeadlines,
    );
  }
}

/** Keys of deadlines are ASCII: their order is that of their UTF-16 units. */
function compareDeadlines(a: string, b: string): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}
