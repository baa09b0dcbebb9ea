/**
 * The records on disk: small ones in LevelDB, large ones in the value files, with a pointer in LevelDB.
 *
 * Only this file knows where a record is. Other files see a stored record as `checksum · msgpack`.
 *
 * Every iterator holds a snapshot of LevelDB, and no snapshot may be open during a write: later, LevelDB 1.20 could
 * return records that were overwritten or deleted.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { damaged } from "../disk/storage-error.ts";
import { checkLevelFiles } from "./level/check.ts";
import { cloneLevel } from "./level/clone.ts";
import { Manifest } from "./level/manifest.ts";
import { openLevel, type Batch, type Db, type DbIterator, type KeyRange } from "./level/level.ts";
import type { Stored } from "./overlay.ts";
import { pageBytes, pickPage, type Page, type Picked } from "./range.ts";
import { ReadWriteLock } from "./read-write-lock.ts";
import { appliedKey, checkRecord, decodeApplied, decodePointer, decodeRecord, StateHash } from "./record.ts";
import type { AppliedMark, StoredPair } from "./record.ts";
import { ValueFiles } from "./value-files/value-files.ts";

/** A record as stored, and its checksum. */
export type CheckedPair = readonly [key: string, stored: Buffer, sum: number];

/** Directory in that of the store for clones of LevelDB, which views read. Those of an earlier run are removed. */
const clonesFolder = "views";
/** {@link LevelRecords.resolve} returns records in pages of about this size. */
const resolveBytes = 1024 * 1024;
/** Records in such a page. The log needs the same threads of Node for its writes, and waits for so many short reads. */
const readsMax = 64;

export interface Found extends Stored {
  readonly value: unknown;
}

export interface Cloned {
  readonly records: LevelRecords;
  /** Releases the value files that the clone points to. */
  readonly unpin: () => void;
}

/** Sizes at which files are written or full. */
export interface FileSizes {
  /** A value file of this size is full. Default: 64 MiB. */
  readonly valueFileBytes?: number;
  /** LevelDB writes a table when it has so much in memory. Default: 64 MiB. */
  readonly writeBufferBytes?: number;
}

export class LevelRecords {
  readonly dir: string;
  readonly db: Db;
  readonly values: ValueFiles;
  /** Iterators share this lock, a write takes it exclusively. */
  readonly #snapshots = new ReadWriteLock();
  readonly #clones = new Set<LevelRecords>();
  /** Clones that are being made, and what ends them. */
  readonly #making = new Set<Promise<unknown>>();
  readonly #closing = new AbortController();
  readonly #manifest: Manifest;
  #cloned = 0;

  /** @throws StorageError when the files are damaged or in use */
  static async open(
    dir: string,
    { valueFileBytes, writeBufferBytes }: FileSizes = {},
  ): Promise<{ readonly records: LevelRecords; readonly applied: AppliedMark }> {
    await rm(join(dir, clonesFolder), { recursive: true, force: true });
    await checkLevelFiles(dir);
    const db = await openLevel(dir, writeBufferBytes);
    try {
      const applied = await readApplied(dir, db);
      const values = await ValueFiles.open(dir, applied.values, valueFileBytes);
      return { records: new LevelRecords(dir, db, values), applied };
    } catch (error) {
      await db.close();
      throw error;
    }
  }

  private constructor(dir: string, db: Db, values: ValueFiles) {
    this.dir = dir;
    this.db = db;
    this.values = values;
    this.#manifest = new Manifest(dir);
  }

  // ------------------------------------------------------------------------------------------------------ reading

  /** The record; undefined if there is none. @throws StorageError when it is not what was stored */
  getSync(key: string): Found | undefined {
    const held = this.db.getSync(key);
    if (held === undefined) return undefined;
    const { sum, place } = this.checkHeld(key, held);
    const stored = place === undefined ? held : this.values.reader.readSync(place);
    if (place !== undefined) this.#check(key, stored, sum);
    return { value: decodeRecord(stored), sum, place };
  }

  /** As {@link getSync}, without the value. It reads only LevelDB. */
  headSync(key: string): Stored | undefined {
    const held = this.db.getSync(key);
    return held && this.checkHeld(key, held);
  }

  /**
   * Checks what LevelDB holds for a key: the record, or a pointer to it.
   * @throws StorageError when it is not what was stored
   */
  checkHeld(key: string, held: Buffer): Stored {
    const sum = checkRecord(key, held);
    if (sum === undefined) throw this.#damaged(key);
    return decodePointer(held) ?? { sum, place: undefined };
  }

  /** @param changes those in memory. It is called in the step that opens the iterator, so both show the same index */
  async page({ limit, ...range }: KeyRange & { limit: number }, changes: () => Page): Promise<[string, unknown][]> {
    let unpin = (): void => undefined;
    try {
      const picked = await this.iterate(range, (iterator) => {
        unpin = this.values.pin();
        return pickPage(iterator, changes(), limit);
      });
      return await this.#decode(picked);
    } finally {
      unpin();
    }
  }

  async #decode(picked: readonly Picked[]): Promise<[key: string, value: unknown][]> {
    const held = picked.flatMap(([key, one]): StoredPair[] => ("held" in one ? [[key, one.held]] : []));
    const decoded: unknown[] = [];
    for await (const page of this.resolve(held)) for (const [, stored] of page) decoded.push(decodeRecord(stored));
    let at = 0;
    return picked.map(([key, one]) => [key, "held" in one ? decoded[at++] : one.value]);
  }

  /**
   * Follows the pointers in `held`, which came from LevelDB, and checks all records. The caller pins the value files.
   * @throws StorageError when a record is not what was stored
   */
  async *resolve(held: readonly StoredPair[]): AsyncGenerator<readonly CheckedPair[]> {
    for (let at = 0; at < held.length;) {
      const page: (readonly [StoredPair, Stored])[] = [];
      for (let bytes = 0; bytes < resolveBytes && page.length < readsMax; at++) {
        const pair = held[at];
        if (pair === undefined) break;
        const found = this.checkHeld(...pair);
        page.push([pair, found]);
        bytes += found.place?.length ?? pair[1].length;
      }
      // All at once: a busy node would let a turn of its loop pass for each.
      yield await Promise.all(page.map(([[key, stored], found]) => this.#follow(key, stored, found)));
    }
  }

  /** The mark of the last batch. @throws StorageError `corrupt` */
  applied(): Promise<AppliedMark> {
    return readApplied(this.dir, this.db);
  }

  /**
   * @param read must be short, because writes wait for its end. It starts in the same step in which the iterator is
   * opened
   */
  iterate<T>(range: KeyRange, read: (iterator: DbIterator) => Promise<T>): Promise<T> {
    return this.#snapshots.shared(async () => {
      const iterator = this.db.iterator({ ...range, highWaterMarkBytes: pageBytes, fillCache: false });
      try {
        return await read(iterator);
      } finally {
        await iterator.close();
      }
    });
  }

  // ------------------------------------------------------------------------------------------------------ writing

  /** The batch is durable when it resolves. */
  write(batch: Batch): Promise<void> {
    return this.#snapshots.exclusive(() => batch.write({ sync: true }));
  }

  // ------------------------------------------------------------------------------------------------------- clones

  /**
   * Clones LevelDB as it is now. Nothing is written to the clone, so it can be read for any time. Call {@link drop} at
   * the end.
   */
  async clone(): Promise<Cloned> {
    const making = this.#clone();
    this.#making.add(making);
    try {
      return await making;
    } finally {
      this.#making.delete(making);
    }
  }

  async #clone(): Promise<Cloned> {
    const dir = join(this.dir, clonesFolder, `${++this.#cloned}`);
    let unpin = (): void => undefined;
    try {
      const exclusive = <T>(step: () => Promise<T>): Promise<T> =>
        this.#snapshots.exclusive(() => {
          unpin();
          unpin = this.values.pin();
          return step();
        });
      // The manifest can be long, so it is read first. Writes then wait only for what is added to it after this.
      await this.#manifest.update();
      const { signal } = this.#closing;
      await cloneLevel({ from: this.dir, to: dir, manifest: this.#manifest, exclusive, signal });
      const records = new LevelRecords(dir, await openLevel(dir), this.values);
      this.#clones.add(records);
      return { records, unpin };
    } catch (error) {
      unpin();
      await rm(dir, { recursive: true, force: true });
      throw error;
    }
  }

  /** Closes and removes a clone. */
  async drop(clone: LevelRecords): Promise<void> {
    if (!this.#clones.delete(clone)) return;
    await clone.db.close();
    await rm(clone.dir, { recursive: true, force: true });
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error("the store is closed"));
    await Promise.allSettled(this.#making);
    try {
      await Promise.all([...this.#clones].map((clone) => this.drop(clone)));
      await this.db.close();
    } finally {
      this.values.close();
    }
  }

  async #follow(key: string, held: Buffer, { sum, place }: Stored): Promise<CheckedPair> {
    if (place === undefined) return [key, held, sum];
    const stored = await this.values.reader.read(place);
    this.#check(key, stored, sum);
    return [key, stored, sum];
  }

  #check(key: string, stored: Buffer, sum: number): void {
    if (checkRecord(key, stored) !== sum) throw this.#damaged(key);
  }

  #damaged(key: string): Error {
    return damaged("store", `the record ${JSON.stringify(key)} is not what was stored`, { file: this.dir });
  }
}

async function readApplied(dir: string, db: Db): Promise<AppliedMark> {
  const stored = db.getSync(appliedKey);
  if (stored === undefined) {
    const [first] = await db.keys({ limit: 1 }).all();
    if (first !== undefined)
      throw damaged("store", "it holds records, but not the index they were applied at", { file: dir });
    return { index: 0, term: 0, hash: new StateHash(), values: [], closed: true, version: 1 };
  }
  const mark = decodeApplied(stored);
  if (mark === undefined) throw damaged("store", "the applied index is not what was stored", { file: dir });
  return mark;
}
