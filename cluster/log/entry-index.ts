/**
 * Finds entries of the log: the index holds the location of each entry, and the newest entries are also kept in memory.
 */
import { invariant } from "../../protocol/frozen/invariant.js";
import type { Entry, Index, Term } from "../../raft/types.js";

export interface Location {
  readonly segment: number;
  readonly offset: number;
  readonly bodyBytes: number;
}

/** Numbers per entry: segment, offset, bodyBytes, term. */
const width = 4;

/**
 * The locations of the entries `[first, last]`, in one array of numbers, because a log may hold millions of entries.
 */
export class EntryIndex {
  #rows = new Float64Array(width * 1024);
  #first: Index;
  #prevTerm: Term;
  #count = 0;
  /** Row of `#first`. */
  #head = 0;

  constructor(first: Index, prevTerm: Term) {
    this.#first = first;
    this.#prevTerm = prevTerm;
  }

  get first(): Index {
    return this.#first;
  }

  get last(): Index {
    return this.#first + this.#count - 1;
  }

  term(index: Index): Term | undefined {
    if (index === this.#first - 1) return this.#prevTerm;
    if (index < this.#first || index > this.last) return undefined;
    return this.#rows[this.#row(index) + 3];
  }

  location(index: Index): Location {
    invariant(index >= this.#first && index <= this.last, `entry ${index} is not stored`);
    const row = this.#row(index);
    return {
      segment: this.#rows[row] ?? 0,
      offset: this.#rows[row + 1] ?? 0,
      bodyBytes: this.#rows[row + 2] ?? 0,
    };
  }

  /** Stores the location of `index`, and forgets `index` and everything after it as they were. */
  set(index: Index, term: Term, { segment, offset, bodyBytes }: Location): void {
    invariant(index >= this.#first && index <= this.last + 1, `entry ${index} does not follow ${this.last}`);
    this.#count = index - this.#first;
    this.#reserve();
    this.#rows.set([segment, offset, bodyBytes, term], this.#row(index));
    this.#count++;
  }

  /** Forgets all entries before `first`. */
  dropBelow(first: Index, prevTerm: Term): void {
    const dropped = Math.min(first - this.#first, this.#count);
    if (dropped < 0) return;
    this.#head += dropped;
    this.#count -= dropped;
    this.#first = first;
    this.#prevTerm = prevTerm;
  }

  /**
   * The first index in `segment` or a later one; `last + 1` if there is none. Higher indexes are never in earlier
   * segments.
   */
  firstIn(segment: number): Index {
    let low = this.#first;
    let high = this.last + 1;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.location(middle).segment >= segment) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #row(index: Index): number {
    return (this.#head + index - this.#first) * width;
  }

  #reserve(): void {
    if ((this.#head + this.#count + 1) * width <= this.#rows.length) return;
    const from = this.#head * width;
    const to = from + this.#count * width;
    if (this.#head > this.#count) {
      this.#rows.copyWithin(0, from, to);
    } else {
      const rows = new Float64Array(this.#rows.length * 2);
      rows.set(this.#rows.subarray(from, to));
      this.#rows = rows;
    }
    this.#head = 0;
  }
}

/** A small entry takes several times its bytes, because it has two objects. */
export const recentEntriesMax = 16_384;
/** Small entries are copied into buffers of this size. */
const slabBytes = 64 * 1024;

/** The newest entries, up to a number and a size. Followers that keep up get them from here, not from the disk. */
export class RecentEntries {
  readonly #bytesMax: number;
  #entries: Entry[] = [];
  /** Position of the first entry that is still held. */
  #head = 0;
  #bytes = 0;
  /** What is free of the newest slab. */
  #slab = Buffer.alloc(0);

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get(index: Index): Entry | undefined {
    const first = this.#entries[this.#head];
    return first === undefined || index < first.index ? undefined : this.#entries[this.#head + index - first.index];
  }

  /** Adds entries. They replace those with the same or a higher index. */
  append(entries: readonly Entry[]): void {
    const [added] = entries;
    const first = this.#entries[this.#head];
    if (added === undefined) return;
    const keep = first === undefined ? 0 : Math.max(0, added.index - first.index);
    for (const entry of this.#entries.splice(this.#head + keep)) this.#bytes -= entry.data.length;
    for (const entry of entries) {
      this.#entries.push({ ...entry, data: this.#kept(entry.data) });
      this.#bytes += entry.data.length;
    }
    while (this.#bytes > this.#bytesMax || this.#entries.length - this.#head > recentEntriesMax) this.#dropFirst();
    if (this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }

  clear(): void {
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
  }

  /**
   * Copies data that is a small part of the encoder's buffer or of a frame, because it would keep all of that in
   * memory.
   */
  #kept(data: Uint8Array): Uint8Array {
    if (2 * data.length >= data.buffer.byteLength) return data;
    const isSmall = data.length <= slabBytes / 8;
    if (isSmall && data.length > this.#slab.length) this.#slab = Buffer.allocUnsafeSlow(slabBytes);
    const copy = isSmall ? this.#slab.subarray(0, data.length) : Buffer.allocUnsafeSlow(data.length);
    if (isSmall) this.#slab = this.#slab.subarray(data.length);
    copy.set(data);
    return copy;
  }

  #dropFirst(): void {
    const first = this.#entries[this.#head];
    invariant(first !== undefined, "entries are held as long as there are bytes");
    this.#bytes -= first.data.length;
    // The array is shortened only now and then, but the data must be freed at once.
    this.#entries[this.#head++] = { ...first, data: nothing };
  }
}

const nothing = new Uint8Array(0);
