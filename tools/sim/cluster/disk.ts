/**
 * The disk of one node: log, term and vote, flushed records. It remains when the process ends.
 *
 * The log is written in batches. A batch is durable when its write completes. After an earlier crash or a failed write,
 * the disk has either the whole batch or nothing of it.
 */
import { Instances } from "../../../cluster/disk/instances.ts";
import { StorageError } from "../../../cluster/disk/storage-error.ts";
import { MemoryLog } from "../../../raft/memory-log.ts";
import type { Configuration, Entry, HardState, Index, Term } from "../../../raft/types.ts";
import { invariant } from "../../../protocol/frozen/invariant.ts";
import { drawAt, exponential, streamSeed } from "../../random.ts";
import type { DiskConfig } from "../config.ts";
import type { DiskRecords } from "./disk-records.ts";
import type { Event, Loop } from "../loop.ts";
import type { LogStore } from "../../../cluster/storage.ts";

export interface Batch {
  readonly hardState?: HardState;
  readonly entries: readonly Entry[];
}

/** The durable data. */
export class Disk {
  log = new MemoryLog();
  hardState: HardState = { currentTerm: 0, votedFor: null, commitIndex: 0 };
  /** Number of starts of the node. */
  epoch = 0;
  /** How often the disk was emptied. */
  wipes = 0;
  /** The log before the disk was emptied. A leader may still count those entries. */
  wiped = new MemoryLog();
  /** The data directories of other nodes that this one has met. */
  instances = new Instances();
  readonly records: DiskRecords;
  /** Flushed records have been lost once, so the log may begin after the last record. */
  isSpoiled = false;
  /** The node knows that it was removed, so it does not start. */
  isRemoved = false;
  /** An entry whose bytes are damaged. Reading it fails, and so does every start. */
  rottenIndex: Index | undefined;
  /** The next write fails. `landed`: its data is on the disk nevertheless. */
  failsNext: { readonly landed: boolean } | undefined;
  /** Writes fail until this time. */
  fullUntilMs = 0;
  /** Writes are delayed until this time. */
  stalledUntilMs = 0;

  constructor(records: DiskRecords) {
    this.records = records;
  }

  /** The last entry that the records include. */
  get mark(): DiskRecords["mark"] {
    return this.records.mark;
  }

  get isRotten(): boolean {
    return this.rottenIndex !== undefined;
  }

  /** The log begins after the last applied record, so the node needs a snapshot. */
  get lacksRecords(): boolean {
    return this.mark.index < this.log.firstIndex() - 1;
  }

  get configuration(): Configuration | undefined {
    return this.records.configuration;
  }

  get isWiped(): boolean {
    return this.wipes > 0;
  }

  /** Removes the records, as a node does that finds them damaged. */
  loseRecords(): void {
    this.records.lose();
    this.isSpoiled = true;
  }

  /** Empties the disk. */
  wipe(): void {
    this.wipes += 1;
    this.wiped = this.log;
    this.reset(0, 0);
    this.hardState = { currentTerm: 0, votedFor: null, commitIndex: 0 };
    this.instances = new Instances();
    this.isSpoiled = true;
    this.records.wipe();
  }

  write({ hardState, entries }: Batch): void {
    if (hardState !== undefined) this.hardState = hardState;
    const first = entries[0]?.index ?? Infinity;
    if (this.rottenIndex !== undefined && this.rottenIndex >= first) this.rottenIndex = undefined;
    this.log.append(entries);
  }

  /** Drops all entries. The next one has the index after `index`. */
  reset(index: Index, term: Term): void {
    this.log = new MemoryLog();
    this.log.install(index, term);
    this.rottenIndex = undefined;
  }

  compact(index: Index): void {
    this.log.compact(index);
    if (this.rottenIndex !== undefined && this.rottenIndex < this.log.firstIndex()) this.rottenIndex = undefined;
  }
}

export interface LogHost {
  readonly loop: Loop;
  readonly seed: number;
  readonly config: DiskConfig;
  /** Called before a batch is written. */
  onAppend(batch: Batch): void;
  /** Runs the continuation of a write in the node, if its process still lives. */
  complete(run: () => void): void;
}

/** The log of a running process. */
export class SimLog implements LogStore {
  readonly #disk: Disk;
  readonly #host: LogHost;
  readonly #latencySeed: number;
  #writing: { readonly batch: Batch; readonly done: Event } | undefined;
  #writes = 0;
  #failure: Error | undefined;

  constructor(disk: Disk, host: LogHost) {
    this.#disk = disk;
    this.#host = host;
    this.#latencySeed = streamSeed(host.seed, `disk ${disk.epoch}`);
  }

  /** Whether all further writes fail. */
  get isClosed(): boolean {
    return this.#failure !== undefined;
  }

  get hardState(): HardState {
    return this.#disk.hardState;
  }

  firstIndex(): Index {
    return this.#disk.log.firstIndex();
  }

  lastIndex(): Index {
    return this.#disk.log.lastIndex();
  }

  term(index: Index): Term | undefined {
    return this.#disk.log.term(index);
  }

  entries(from: Index, to: Index, bytesMax: number): Entry[] {
    if (this.#failure !== undefined) throw this.#failure;
    const { log, rottenIndex: index = Infinity } = this.#disk;
    const found = log.entries(from, to, bytesMax);
    // A read also touches the entry after the last one that fits.
    if (index < from || index >= to || index > from + found.length) return found;
    this.#failure = new StorageError("corrupt", "the record is not what was written", { file: "log", index });
    throw this.#failure;
  }

  append(batch: Batch): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    invariant(this.#writing === undefined, "one write at a time");
    this.#host.onAppend(batch);
    return new Promise((resolve, reject) => {
      const done = this.#host.loop.after(this.#latencyMs(), () => {
        this.#writing = undefined;
        const failure = this.#perform(batch);
        this.#host.complete(() => (failure === undefined ? resolve() : reject(failure)));
      });
      this.#writing = { batch, done };
    });
  }

  compact(index: Index, tailBytes = 0): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    const { log } = this.#disk;
    let to = Math.min(index, log.lastIndex());
    let bytes = 0;
    while (to >= log.firstIndex()) {
      bytes += log.entry(to)?.data.length ?? 0;
      if (bytes > tailBytes) break;
      to -= 1;
    }
    this.#disk.compact(to);
    return Promise.resolve();
  }

  reset(index: Index, term: Term): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    this.#disk.reset(index, term);
    return Promise.resolve();
  }

  bytesFrom(index: Index): number {
    const { log } = this.#disk;
    const entries = log.entries(Math.max(index, log.firstIndex()), Infinity, Infinity);
    return entries.reduce((bytes, { data }) => bytes + data.length, 0);
  }

  close(): Promise<void> {
    this.#failure ??= new Error("the log is closed");
    return Promise.resolve();
  }

  /** Call it when the process has died. `kept`: its current write reaches the disk nevertheless. */
  crash(kept: boolean): void {
    this.#failure = new Error("the process is gone");
    if (this.#writing === undefined) return;
    this.#writing.done.cancelled = true;
    if (kept) this.#disk.write(this.#writing.batch);
    this.#writing = undefined;
  }

  /** After the first error, all writes fail. */
  #perform(batch: Batch): Error | undefined {
    const { failsNext, fullUntilMs } = this.#disk;
    this.#disk.failsNext = undefined;
    if (failsNext !== undefined) {
      if (failsNext.landed) this.#disk.write(batch);
      this.#failure = new StorageError("io", "EIO: i/o error, write", { file: "log" });
    } else if (this.#host.loop.nowMs < fullUntilMs) {
      this.#failure = new StorageError("io", "ENOSPC: no space left on device, write", { file: "log" });
    } else {
      this.#disk.write(batch);
    }
    return this.#failure;
  }

  #latencyMs(): number {
    const { loop, config } = this.#host;
    this.#writes += 1;
    const draw = drawAt(this.#latencySeed, this.#writes);
    const stallMs = Math.max(0, this.#disk.stalledUntilMs - loop.nowMs);
    return stallMs + config.latencyMinMs + exponential(config.latencyMeanMs, draw);
  }
}
