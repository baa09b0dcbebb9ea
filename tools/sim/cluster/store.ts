/**
 * The applied records of one process. They are in memory, and are flushed to the simulated disk in atomic batches.
 */
import type { Index, Term } from "../../../raft/types.ts";
import { compareKeys } from "../../../select/keys.ts";
import type { Event, Loop } from "../loop.ts";
import type { StoredRecords } from "./stored-records.ts";
import { SimView } from "./snapshots.ts";
import type { ReadView, Store } from "../../../cluster/storage.ts";

/** The writes of one entry in their order; undefined: deleted. */
export type Writes = readonly (readonly [key: string, value: unknown])[];

export interface StoreHost {
  readonly loop: Pick<Loop, "after">;
  readonly flushEntries: number;
  readonly flushMs: () => number;
  /** Runs the continuation of a flush in the node, if its process still lives. */
  readonly complete: (run: () => void) => void;
  /** Called when the node has applied an entry with these writes. */
  onAdvanced(index: Index, term: Term, writes: Writes): void;
  /** Whether the store is too slow for more entries. */
  isCongested(): boolean;
}

export class SimStore implements Store {
  readonly #disk: StoredRecords;
  readonly #host: StoreHost;
  readonly #records: Map<string, unknown>;
  #writes: [string, unknown][] = [];
  /** Records written since the last flush began. */
  #dirty = new Map<string, unknown>();
  #flushing: { readonly done: Event; readonly promise: Promise<void> } | undefined;
  #appliedIndex: Index;
  #appliedTerm: Term;
  #entries = 0;

  constructor(disk: StoredRecords, host: StoreHost) {
    this.#disk = disk;
    this.#host = host;
    this.#records = new Map(disk.records);
    this.#appliedIndex = disk.mark.index;
    this.#appliedTerm = disk.mark.term;
  }

  get appliedIndex(): Index {
    return this.#appliedIndex;
  }

  get appliedTerm(): Term {
    return this.#appliedTerm;
  }

  get flushedIndex(): Index {
    return this.#disk.mark.index;
  }

  get congested(): boolean {
    return this.#host.isCongested();
  }

  get(key: string): unknown {
    return this.#records.get(key);
  }

  put(key: string, value: unknown): void {
    this.#records.set(key, value);
    this.#writes.push([key, value]);
  }

  del(key: string): void {
    this.#records.delete(key);
    this.#writes.push([key, undefined]);
  }

  advance(index: Index, term: Term): void {
    const writes = this.#writes;
    this.#writes = [];
    for (const [key, value] of writes) this.#dirty.set(key, value);
    this.#appliedIndex = index;
    this.#appliedTerm = term;
    this.#entries += 1;
    this.#host.onAdvanced(index, term, writes);
    if (this.#entries >= this.#host.flushEntries && this.#flushing === undefined) void this.#startFlush();
  }

  async flush(): Promise<void> {
    while (this.#flushing !== undefined) await this.#flushing.promise;
    if (this.#dirty.size > 0 || this.#disk.mark.index < this.#appliedIndex) await this.#startFlush();
  }

  range({ gte, lt, limit }: { gte: string; lt: string; limit: number }): Promise<[string, unknown][]> {
    const found: [string, unknown][] = [];
    for (const [key, value] of this.#records)
      if (compareKeys(key, gte) >= 0 && compareKeys(key, lt) < 0) found.push([key, value]);
    found.sort(([a], [b]) => compareKeys(a, b));
    return Promise.resolve(found.slice(0, limit));
  }

  stateHash(): Promise<{ index: Index; hash: string }> {
    return Promise.resolve({ index: this.#appliedIndex, hash: "" });
  }

  sizeBytes(): Promise<number> {
    return Promise.resolve(0);
  }

  async readView(): Promise<ReadView> {
    await this.flush();
    return new SimView(this.#disk.records, this.#disk.mark);
  }

  close(): Promise<void> {
    return this.flush();
  }

  /** Call it when the process has died. Records that were not flushed are lost. */
  crash(): void {
    if (this.#flushing !== undefined) this.#flushing.done.cancelled = true;
  }

  #startFlush(): Promise<void> {
    const dirty = this.#dirty;
    const mark = { index: this.#appliedIndex, term: this.#appliedTerm };
    this.#dirty = new Map();
    this.#entries = 0;
    let finish: () => void = () => undefined;
    const promise = new Promise<void>((resolve) => (finish = resolve));
    const done = this.#host.loop.after(this.#host.flushMs(), () => {
      this.#flushing = undefined;
      for (const [key, value] of dirty) {
        if (value === undefined) this.#disk.records.delete(key);
        else this.#disk.records.set(key, value);
      }
      this.#disk.mark = mark;
      this.#host.complete(finish);
    });
    this.#flushing = { done, promise };
    return promise;
  }
}
