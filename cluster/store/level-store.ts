/**
 * The applied records: an overlay of changes in memory, which is flushed to LevelDB in atomic batches.
 *
 * The Raft log makes changes durable. LevelDB only saves a replay of the whole log: after a crash, the node replays it
 * from the applied index that LevelDB has. While one overlay is flushed, the next one takes new changes; the flushed
 * one stays in memory as a cache.
 *
 * The first error of LevelDB is final: it goes to `onError`, and every later call throws it. Some damage LevelDB does
 * not report. It is found when the store opens (level/check.ts), by the checksum of each record, and by
 * {@link LevelStore.verify}.
 */
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { Changes } from "../../select/view.ts";
import type { Index, Term } from "../../raft/types.ts";
import { lockDirectory, type DirectoryLock } from "../disk/lock.ts";
import { storageErrorOf } from "../disk/storage-error.ts";
import type { ReadView, Store } from "../storage.ts";
import { flushOverlay } from "./flush.ts";
import { FullCheck } from "./full-check.ts";
import { fileBytes } from "./level/level.ts";
import { LevelRecords, type FileSizes } from "./level-records.ts";
import { cleanSlot, Overlay, storedOf } from "./overlay.ts";
import { mergePages } from "./range.ts";
import type { AppliedMark } from "./record.ts";
import { beginRun, endRun, markChecked, markSuspect } from "./run-mark.ts";
import { openIndex, SearchIndex, type IndexFiles } from "./search-index.ts";
import { LevelView } from "./view.ts";
import { Collector } from "./value-files/collector.ts";

export interface LevelStoreOptions extends FileSizes {
  readonly dir: string;
  /** Changes are flushed when they take about this many bytes. Up to three times as much stays in memory. */
  readonly overlayBytesMax: number;
  /** Called once, when the store fails or turns out to be damaged. */
  readonly onError: (error: unknown) => void;
}

/** Changes are flushed after this many commands at the latest, so that a restart does not replay more. */
const flushCommandsMax = 50_000;
/** The part of the time that the check in the background may take. */
const backgroundShare = 0.25;

export class LevelStore implements Store {
  changeCount = 0;
  readonly search: SearchIndex;
  readonly #records: LevelRecords;
  readonly #collector: Collector;
  readonly #check: FullCheck;
  readonly #lock: DirectoryLock;
  readonly #overlayBytesMax: number;
  readonly #onError: (error: unknown) => void;
  readonly #onDisk = (key: string) => this.#frozen?.slotOf(key) ?? storedOf(this.#clean.slots.get(key));
  /** Takes the changes. */
  #active = new Overlay(this.#onDisk);
  /** The overlay that is being flushed. */
  #frozen: Overlay | undefined;
  /** A cache of records as they are on disk: those flushed last, and those read since. */
  #clean: Pick<Overlay, "slots" | "bytes"> = { slots: new Map(), bytes: 0 };
  #appliedIndex: Index;
  #appliedTerm: Term;
  #flushed: AppliedMark;
  /** Applied index of the overlay that is being flushed. */
  #frozenIndex: Index | undefined;
  /** Commands since the last flush began. */
  #commandsSince = 0;
  /** An entry has made changes, but is not complete: the overlay must not be flushed. */
  #isWithinEntry = false;
  #flushing: Promise<void> | undefined;
  #verifying: Promise<void> | undefined;
  /** Ends the work in the background. */
  readonly #stop = new AbortController();
  #failure: Error | undefined;

  /**
   * Opens or creates the store in `dir`. If it was not closed properly, it checks all records in the background.
   * @throws StorageError when the directory is in use or damaged
   */
  static async open(options: LevelStoreOptions): Promise<LevelStore> {
    const files = await openFiles(options.dir, options);
    const store = new LevelStore(options, files);
    if (files.isSuspect) store.verify({ share: backgroundShare }).catch(() => undefined);
    return store;
  }

  private constructor(options: LevelStoreOptions, { records, index, lock, flushed }: StoreFiles) {
    this.#records = records;
    this.#collector = new Collector(records);
    this.#check = new FullCheck(records);
    this.#lock = lock;
    this.#overlayBytesMax = options.overlayBytesMax;
    this.#onError = options.onError;
    this.#flushed = flushed;
    this.#appliedIndex = flushed.index;
    this.#appliedTerm = flushed.term;
    this.search = new SearchIndex(index, { store: this, records, fail: (error) => this.#fail(error) });
  }

  get appliedIndex(): Index {
    return this.#appliedIndex;
  }

  get appliedTerm(): Term {
    return this.#appliedTerm;
  }

  get flushedIndex(): Index {
    return this.#flushed.index;
  }

  /** Flushes do not keep up with the changes, so the node should take no new ones. */
  get congested(): boolean {
    return this.#flushing !== undefined && this.#active.bytes > 2 * this.#overlayBytesMax;
  }

  get(key: string): unknown {
    const slot = this.#inMemory(key);
    return slot === undefined ? this.#read(key) : slot.value;
  }

  peek(key: string): unknown {
    const slot = this.#inMemory(key);
    try {
      return (slot ?? this.#records.getSync(key))?.value;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  put(key: string, value: unknown, isNew = false): void {
    invariant(value !== undefined, "a record is put, not deleted");
    this.changeCount += 1;
    this.search.note(key, value);
    this.#changing().set(key, value, isNew);
  }

  del(key: string): void {
    this.changeCount += 1;
    this.search.note(key, undefined);
    this.#changing().set(key, undefined, false);
  }

  take(changes: Changes): void {
    const overlay = this.#changing();
    this.changeCount += changes.writes.size;
    for (const [key, value] of changes.writes) this.search.note(key, value);
    overlay.take(changes);
    void overlay.settle();
  }

  advance(index: Index, term: Term, commands = 1): void {
    invariant(index >= this.#appliedIndex, `applied ${index} after ${this.#appliedIndex}`);
    this.#appliedIndex = index;
    this.#appliedTerm = term;
    this.#isWithinEntry = false;
    this.#commandsSince += commands;
    this.#flushIfDue();
  }

  /** Resolves when everything applied so far is in LevelDB. */
  async flush(): Promise<void> {
    const overlay = this.#active;
    const isWritten = overlay.slots.size === 0 && this.#appliedIndex === (this.#frozenIndex ?? this.#flushed.index);
    while (!isWritten && this.#active === overlay) {
      if (this.#flushing === undefined) this.#startFlush(false);
      else await this.#flushing;
    }
    await this.#flushing;
    if (this.#failure !== undefined) throw this.#failure;
  }

  async range({ gte, lt, limit }: Parameters<Store["range"]>[0]): Promise<[string, unknown][]> {
    if (this.#failure !== undefined) throw this.#failure;
    const changes = () => {
      const newer = this.#active.page(gte, lt, limit);
      // Each newer change may delete or replace one of the older ones, so more of these are needed.
      return mergePages(newer, this.#frozen?.page(gte, lt, limit + newer.length) ?? []);
    };
    return this.#records.page({ gte, lt, limit }, changes).catch((error: unknown) => Promise.reject(this.#fail(error)));
  }

  async stateHash(): Promise<{ readonly index: Index; readonly hash: string }> {
    await this.flush();
    return { index: this.#flushed.index, hash: this.#flushed.hash.digits };
  }

  sizeBytes(): Promise<number> {
    return fileBytes(this.#records.dir);
  }

  async readView(): Promise<ReadView> {
    await this.flush();
    // Closing the store ends its views with an error, which is not a failure of the store.
    const closed = () => this.#failure ?? new Error("the store is closed");
    return LevelView.open(this.#records, (error) => (this.#stop.signal.aborted ? closed() : this.#fail(error)));
  }

  /**
   * Reads every record, and finds those that LevelDB lost or changed silently. Damage ends the node. It takes too long
   * to wait for it at every start, so it runs in the background.
   * @param share the part of the time that it may take, in (0, 1]
   * @throws StorageError `corrupt`
   */
  verify({ share = 1 }: { readonly share?: number } = {}): Promise<void> {
    const { signal } = this.#stop;
    this.#verifying ??= this.#check
      .run({ share, signal })
      .then(() => (signal.aborted ? undefined : markChecked(this.#records.dir)))
      .catch((error: unknown) => Promise.reject(this.#fail(error)))
      .finally(() => (this.#verifying = undefined));
    return this.#verifying;
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await Promise.allSettled([this.#verifying, this.#flushing]);
    try {
      if (this.#failure === undefined) {
        await this.flush();
        if (!this.#flushed.closed) {
          this.#startFlush(true);
          await this.#flushing;
        }
        endRun(this.#records.dir);
      }
    } finally {
      this.#failure ??= new Error("the store is closed");
      await this.search.close();
      await this.#records.close();
      await this.#lock.release();
    }
  }

  // ------------------------------------------------------------------------------------------------------ reading

  #inMemory(key: string) {
    if (this.#failure !== undefined) throw this.#failure;
    return this.#active.find(key) ?? this.#frozen?.find(key) ?? this.#clean.slots.get(key);
  }

  #read(key: string): unknown {
    try {
      const slot = cleanSlot(key, this.#records.getSync(key));
      if (this.#clean.bytes > this.#overlayBytesMax) this.#clean = { slots: new Map(), bytes: 0 };
      this.#clean.bytes += slot.bytes;
      this.#clean.slots.set(key, slot);
      return slot.value;
    } catch (error) {
      throw this.#fail(error);
    }
  }

  // ------------------------------------------------------------------------------------------------------ writing

  /** Where the entry that is being applied puts its changes. */
  #changing(): Overlay {
    if (this.#failure !== undefined) throw this.#failure;
    this.#isWithinEntry = true;
    return this.#active;
  }

  #flushIfDue(): void {
    if (this.#flushing !== undefined || this.#isWithinEntry || this.#failure !== undefined) return;
    if (this.#active.bytes > this.#overlayBytesMax || this.#commandsSince >= flushCommandsMax) this.#startFlush(false);
  }

  #startFlush(closed: boolean): void {
    if (this.#failure !== undefined) throw this.#failure;
    invariant(!this.#isWithinEntry, "only whole entries are written");
    const overlay = this.#active;
    const at = { index: this.#appliedIndex, term: this.#appliedTerm, hash: this.#flushed.hash.copy() };
    this.#frozen = overlay;
    this.#frozenIndex = at.index;
    this.#active = new Overlay(this.#onDisk);
    this.#commandsSince = 0;
    this.#flushing = this.#write(overlay, { ...this.#flushed, ...at, closed });
    this.#flushing.catch(() => undefined);
  }

  async #write(overlay: Overlay, mark: Omit<AppliedMark, "values">): Promise<void> {
    const parts = { records: this.#records, collector: this.#collector, check: this.#check };
    const isUrgent = () => overlay.bytes + this.#active.bytes > this.#overlayBytesMax / 2 || this.#stop.signal.aborted;
    try {
      await this.search.catchUp();
      this.#flushed = await this.#check.flushing(() => flushOverlay(parts, overlay, mark, isUrgent));
    } catch (error) {
      throw this.#fail(error);
    }
    // After congestion the next two overlays are as large as this one, so there is no room for it.
    const isKept = overlay.bytes <= 2 * this.#overlayBytesMax;
    this.#clean = isKept ? { slots: overlay.slots, bytes: overlay.bytes } : { slots: new Map(), bytes: 0 };
    this.#frozen = undefined;
    this.#frozenIndex = undefined;
    this.#flushing = undefined;
    this.#flushIfDue();
  }

  /** The first failure is final, because LevelDB may return wrong data after one. */
  #fail(error: unknown): Error {
    if (this.#failure === undefined) {
      this.#failure = storageErrorOf(error, `the store failed: ${String(error)}`, { file: this.#records.dir });
      this.#stop.abort();
      markSuspect(this.#records.dir);
      this.#onError(this.#failure);
    }
    return this.#failure;
  }
}

interface StoreFiles {
  readonly lock: DirectoryLock;
  readonly records: LevelRecords;
  readonly index: IndexFiles;
  readonly flushed: AppliedMark;
  /** The last run did not close the store properly. */
  readonly isSuspect: boolean;
}

/** @throws StorageError when the directory is in use or damaged */
async function openFiles(dir: string, sizes: FileSizes): Promise<StoreFiles> {
  const lock = await lockDirectory(dir);
  try {
    const endedEarly = await beginRun(dir);
    const { records, applied } = await LevelRecords.open(dir, sizes);
    const index = await openIndex(dir, applied.index).catch(async (error: unknown) => {
      await records.close();
      throw error;
    });
    return { lock, records, index, flushed: applied, isSuspect: endedEarly || !applied.closed };
  } catch (error) {
    await lock.release();
    throw error;
  }
}
