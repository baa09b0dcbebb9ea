/**
 * All records at one applied index, for backups and for members that are behind. It reads a clone of LevelDB, so writes
 * to the store do not wait for it.
 *
 * The applied mark in the clone says which index it is. Every record is checked, and a reader that starts at the
 * beginning gets an error at the end if the hash of all records is wrong: a damaged store is not copied to other
 * members.
 */
import type { CheckedPair, Cloned, LevelRecords } from "./level-records.ts";
import { damaged, StorageError } from "../disk/storage-error.ts";
import { pageBytes } from "./range.ts";
import { appliedKey, StateHash, type AppliedMark } from "./record.ts";
import type { ReadView } from "../storage.ts";

type StoredPage = readonly (readonly [key: string, stored: Buffer])[];

/** Records per read of the iterator. They are checked without a pause. */
const pageMax = 250;

export class LevelView implements ReadView {
  readonly #from: LevelRecords;
  readonly #clone: LevelRecords;
  /** Releases the value files that the clone points to. */
  readonly #unpin: () => void;
  readonly #fail: (error: unknown) => Error;
  readonly #mark: AppliedMark;
  #closed = false;

  /**
   * @param fail called with errors of LevelDB and with damage; returns the error to throw
   * @throws Error when the disk is full or the store is closed. The store itself has not failed then
   */
  static async open(records: LevelRecords, fail: (error: unknown) => Error): Promise<LevelView> {
    let cloned: Cloned | undefined;
    try {
      cloned = await records.clone();
      const { records: clone, unpin } = cloned;
      return new LevelView(records, { clone, mark: await clone.applied(), unpin, fail });
    } catch (error) {
      cloned?.unpin();
      if (cloned !== undefined) await records.drop(cloned.records);
      // The clone shares the files of the store, so the store is damaged as well.
      throw error instanceof StorageError && error.kind === "corrupt" ? fail(error) : error;
    }
  }

  private constructor(
    from: LevelRecords,
    parts: { clone: LevelRecords; mark: AppliedMark; unpin: () => void; fail: (error: unknown) => Error },
  ) {
    this.#from = from;
    this.#clone = parts.clone;
    this.#mark = parts.mark;
    this.#unpin = parts.unpin;
    this.#fail = parts.fail;
  }

  get index(): number {
    return this.#mark.index;
  }

  get term(): number {
    return this.#mark.term;
  }

  get records(): number {
    return this.#mark.hash.records;
  }

  get hash(): string {
    return this.#mark.hash.digits;
  }

  get(key: string): unknown {
    return this.#guarded(() => this.#clone.getSync(key)?.value);
  }

  async *pages(after: string): AsyncGenerator<StoredPage> {
    const found = new StateHash();
    const options = { gt: after, highWaterMarkBytes: pageBytes, fillCache: false };
    // Nothing is written to the clone, so the iterator may stay open.
    const iterator = this.#guarded(() => this.#clone.db.iterator(options));
    try {
      while (!this.#closed) {
        const read = await iterator.nextv(pageMax).catch((error: unknown) => {
          throw this.#failed(error);
        });
        if (read.length === 0) break;
        const held = read.filter(([key]) => key !== appliedKey);
        for await (const page of this.#resolved(held)) {
          for (const [key, , sum] of page) found.add(key, sum);
          yield page.map(([key, stored]) => [key, stored] as const);
        }
      }
    } finally {
      await iterator.close();
    }
    if (this.#closed) throw this.#failed(undefined);
    const isWhole = found.records === this.records && found.digits === this.hash;
    if (after !== "" || isWhole) return;
    const what = `it holds ${found.records} records where ${this.records} were stored`;
    throw this.#failed(damaged("store", what, { file: this.#from.dir }));
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#unpin();
    await this.#from.drop(this.#clone);
  }

  async *#resolved(held: StoredPage): AsyncGenerator<readonly CheckedPair[]> {
    try {
      yield* this.#clone.resolve(held);
    } catch (error) {
      throw this.#failed(error);
    }
  }

  #guarded<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw this.#failed(error);
    }
  }

  /** Errors of a closed view are not failures of the store. */
  #failed(error: unknown): Error {
    return this.#closed ? new Error("the view is closed", { cause: error }) : this.#fail(error);
  }
}
