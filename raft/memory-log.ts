/**
 * A log in memory: the {@link LogReader} that the core reads, and the writing side that its host needs. For tests, the
 * simulator, and nodes without a disk.
 */

import { invariant } from "../protocol/frozen/invariant.ts";
import type { Entry, Index, LogReader, Term } from "./types.ts";

export class MemoryLog implements LogReader {
  #entries: Entry[] = [];
  /** The entry right below the first stored one. */
  #cut: { readonly index: Index; readonly term: Term } = { index: 0, term: 0 };

  constructor(entries: readonly Entry[] = []) {
    this.append(entries);
  }

  firstIndex(): Index {
    return this.#cut.index + 1;
  }

  lastIndex(): Index {
    return this.#cut.index + this.#entries.length;
  }

  term(index: Index): Term | undefined {
    return index === this.#cut.index ? this.#cut.term : this.entry(index)?.term;
  }

  /** Undefined if it is not stored. */
  entry(index: Index): Entry | undefined {
    return this.#entries[index - this.#cut.index - 1];
  }

  entries(from: Index, to: Index, bytesMax: number): Entry[] {
    const end = Math.min(to, this.lastIndex() + 1);
    invariant(from > this.#cut.index, `entry ${from} was cut off`);
    const found: Entry[] = [];
    let bytes = 0;
    for (let index = from; index < end; index += 1) {
      const entry = this.entry(index);
      if (entry === undefined) break;
      bytes += entry.data.length;
      if (bytes > bytesMax && found.length > 0) break;
      found.push(entry);
    }
    return found;
  }

  /** The entries replace all that is stored from `entries[0].index` on. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    invariant(first.index > this.#cut.index && first.index <= this.lastIndex() + 1, `a hole before ${first.index}`);
    this.#entries.length = first.index - this.#cut.index - 1;
    for (const entry of entries) this.#entries.push(entry);
  }

  /** Makes room for a snapshot as of entry `index`: keeps the entries behind it if it is stored here, and none otherwise. */
  install(index: Index, term: Term): void {
    if (this.term(index) === term) return this.compact(index);
    this.#entries = [];
    this.#cut = { index, term };
  }

  /** Drops the entries up to `index`. */
  compact(index: Index): void {
    const to = Math.min(index, this.lastIndex());
    const term = this.term(to);
    if (to <= this.#cut.index || term === undefined) return;
    this.#entries = this.#entries.slice(to - this.#cut.index);
    this.#cut = { index: to, term };
  }
}
