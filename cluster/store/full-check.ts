/**
 * The check of all records: reads every record, and compares the hash of all with the one that the store keeps. It
 * finds records that LevelDB lost or changed without an error.
 *
 * It first reads the value files as a whole. Damage in a dead record does no harm, so if a file has any, the check follows
 * the pointers into that file.
 *
 * It runs page by page while the store is in use. When a record that it has already read changes, it updates its hash,
 * so in the end it has the hash of all records as they are then.
 */
import { compareKeys } from "../../select/keys.ts";
import { damaged } from "../disk/storage-error.ts";
import type { LevelRecords } from "./level-records.ts";
import { absent } from "./overlay.ts";
import { pageMax, restFor, type ScanOptions } from "./range.ts";
import { ReadWriteLock } from "./read-write-lock.ts";
import { appliedKey, StateHash, type StoredPair } from "./record.ts";
import { isIntact } from "./value-files/check.ts";

/** To read a page from LevelDB takes about as long again as to check it. */
const pageWorkFactor = 2;

interface Progress {
  /** Hash of the records up to `upTo`, as they are now. */
  readonly hash: StateHash;
  upTo: string;
  isOver: boolean;
  /** The value files that have damage somewhere. */
  readonly suspects: ReadonlySet<number>;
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
    const { values } = this.#records;
    const suspects = new Set<number>();
    for (const account of values.accounts) {
      if (!(await isIntact(values, account, { share, signal }))) suspects.add(account.file);
    }
    const progress: Progress = { hash: new StateHash(), upTo: "", isOver: false, suspects };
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

  /**
   * @returns the milliseconds of its work. Waits do not count: on a busy node each one lasts a whole turn of the event loop,
   * and a pause in proportion to that would keep the check from ever ending
   */
  async #checkPage(progress: Progress): Promise<number> {
    let unpin = (): void => undefined;
    let busyMs = 0;
    const pointers: StoredPair[] = [];
    try {
      await this.#lock.shared(async () => {
        unpin = this.#records.values.pin();
        const page = await this.#records.iterate({ gt: progress.upTo }, (iterator) => iterator.nextv(pageMax));
        const startedMs = performance.now();
        for (const [key, held] of page) {
          const { sum, place } = this.#records.checkHeld(key, held);
          if (key !== appliedKey) progress.hash.add(key, sum);
          if (place !== undefined && progress.suspects.has(place.file)) pointers.push([key, held]);
        }
        busyMs = pageWorkFactor * (performance.now() - startedMs);
        progress.upTo = page.at(-1)?.[0] ?? progress.upTo;
        progress.isOver = page.length === 0;
        if (progress.isOver) await this.#compare(progress.hash);
      });
      // Reading the records that the pointers lead to checks them.
      for await (const page of this.#records.resolve(pointers)) if (page.length === 0) break;
      return busyMs;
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
