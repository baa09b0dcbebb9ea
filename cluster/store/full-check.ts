/**
 * The check of all records: reads every record, and compares the hash of all with the one that the store keeps. It
 * finds records that LevelDB lost or changed without an error.
 *
 * It runs page by page while the store is in use. When a record that it has already read changes, it updates its hash,
 * so in the end it has the hash of all records as they are then.
 */
import { compareKeys } from "../../select/keys.js";
import { damaged } from "../disk/storage-error.js";
import type { LevelRecords } from "./level-records.js";
import { absent } from "./overlay.js";
import { pageMax, restFor, type ScanOptions } from "./range.js";
import { ReadWriteLock } from "./read-write-lock.js";
import { appliedKey, StateHash, type StoredPair } from "./record.js";

interface Progress {
  /** Hash of the records up to `upTo`, as they are now. */
  readonly hash: StateHash;
  upTo: string;
  isOver: boolean;
}

export class FullCheck {
  readonly #records: LevelRecords;
  /** A flush takes this lock exclusively; the check shares it, one page at a time. */
  readonly #lock = new ReadWriteLock();
  #progress: Progress | undefined;

  constructor(records: LevelRecords) {
    this.#records = records;
  }

  /**
   * Checks all records. One check at a time.
   * @throws StorageError `corrupt`
   */
  async run({ share, signal }: ScanOptions): Promise<void> {
    const progress: Progress = { hash: new StateHash(), upTo: "", isOver: false };
    this.#progress = progress;
    try {
      while (!progress.isOver && !signal.aborted) {
        const busyMs = await this.#checkPage(progress);
        if (!progress.isOver) await restFor(busyMs, { share, signal });
      }
    } finally {
      this.#progress = undefined;
    }
  }

  /** Runs a flush, from its first look at the disk until its batch is written. */
  flushing<T>(flush: () => Promise<T>): Promise<T> {
    return this.#lock.exclusive(flush);
  }

  /**
   * Reports that the current flush changes a record.
   * @param sums checksum of the record before and after, or {@link absent}; `key`: checksum of the key
   */
  recordChanged(key: string, sums: { readonly before: number; readonly after: number; readonly key: number }): void {
    const progress = this.#progress;
    if (progress === undefined || compareKeys(key, progress.upTo) > 0) return;
    if (sums.before !== absent) progress.hash.remove(key, sums.before, sums.key);
    if (sums.after !== absent) progress.hash.add(key, sums.after, sums.key);
  }

  /** @returns how long it took in milliseconds, without the wait for the lock */
  async #checkPage(progress: Progress): Promise<number> {
    let unpin = (): void => undefined;
    let startedMs = NaN;
    const pointers: StoredPair[] = [];
    try {
      await this.#lock.shared(async () => {
        unpin = this.#records.values.pin();
        const page = await this.#records.iterate({ gt: progress.upTo }, (iterator) => {
          startedMs = performance.now();
          return iterator.nextv(pageMax);
        });
        for (const [key, held] of page) {
          const { sum, place } = this.#records.checkHeld(key, held);
          if (key !== appliedKey) progress.hash.add(key, sum);
          if (place !== undefined) pointers.push([key, held]);
        }
        progress.upTo = page.at(-1)?.[0] ?? progress.upTo;
        progress.isOver = page.length === 0;
        if (progress.isOver) await this.#compare(progress.hash);
      });
      // Reading the records that the pointers lead to checks them.
      for await (const page of this.#records.resolve(pointers)) if (page.length === 0) break;
      return performance.now() - startedMs;
    } finally {
      unpin();
    }
  }

  async #compare(found: StateHash): Promise<void> {
    const { hash } = await this.#records.applied();
    if (found.digits === hash.digits && found.records === hash.records) return;
    const [is, should] = [found, hash].map(({ records, digits }) => `${records} records with hash ${digits}`);
    throw damaged("store", `it holds ${is} where ${should} were stored`, { file: this.#records.dir });
  }
}
