/**
 * Snapshots on a simulated disk: a view of the records at one index, and an arriving snapshot that later replaces the
 * records. The format and the transfer are production code.
 */
import { ArchiveError, type ArchiveHeader, type ArchiveTrailer } from "../../../cluster/snapshots/archive-format.ts";
import type { Incoming } from "../../../cluster/snapshots/incoming.ts";
import { checkRecord, encodeRecord, StateHash, type StoredPair } from "../../../cluster/store/record.ts";
import type { Index, Term } from "../../../raft/types.ts";
import { compareKeys } from "../../../select/keys.ts";
import type { Arrived, StoredRecords } from "./stored-records.ts";
import type { ReadView } from "../../../cluster/storage.ts";

/** Records per read of a view. */
const pageRecords = 64;

export class SimView implements ReadView {
  readonly index: Index;
  readonly term: Term;
  readonly hash: string;
  readonly #records: ReadonlyMap<string, unknown>;
  readonly #pairs: readonly StoredPair[];

  constructor(records: ReadonlyMap<string, unknown>, { index, term }: { readonly index: Index; readonly term: Term }) {
    this.index = index;
    this.term = term;
    this.#records = new Map(records);
    const keys = [...records.keys()].sort(compareKeys);
    const hash = new StateHash();
    this.#pairs = keys.map((key) => {
      const { bytes, sum } = encodeRecord(key, records.get(key));
      hash.add(key, sum);
      return [key, bytes];
    });
    this.hash = hash.digits;
  }

  get records(): number {
    return this.#pairs.length;
  }

  get(key: string): unknown {
    return this.#records.get(key);
  }

  // eslint-disable-next-line @typescript-eslint/require-await -- a view is read piece by piece
  async *pages(after: string): AsyncGenerator<readonly StoredPair[]> {
    const rest = this.#pairs.filter(([key]) => compareKeys(key, after) > 0);
    for (let at = 0; at < rest.length; at += pageRecords) yield rest.slice(at, at + pageRecords);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

export class SimIncoming implements Incoming {
  readonly #disk: StoredRecords;
  readonly #write: () => Promise<void>;

  /** @param write resolves when a write of the process is done */
  constructor(disk: StoredRecords, write: () => Promise<void>) {
    this.#disk = disk;
    this.#write = write;
  }

  async open(id: string): Promise<string> {
    await this.#write();
    const found = this.#disk.arrived;
    if (found?.id === id && found.whole === undefined) return [...found.records.keys()].at(-1) ?? "";
    this.#disk.arrived = { id, records: new Map(), whole: undefined };
    return "";
  }

  async add(records: readonly StoredPair[]): Promise<void> {
    await this.#write();
    for (const [key, stored] of records) this.#opened().records.set(key, stored);
  }

  async complete({ index, term }: Pick<ArchiveHeader, "index" | "term">, trailer: ArchiveTrailer): Promise<void> {
    await this.#write();
    const arrived = this.#opened();
    const hash = new StateHash();
    for (const [key, stored] of arrived.records) {
      const sum = checkRecord(key, stored);
      if (sum === undefined) throw new ArchiveError(`the record ${JSON.stringify(key)} is damaged`);
      hash.add(key, sum);
    }
    if (hash.records !== trailer.records || hash.digits !== trailer.hash)
      throw new ArchiveError(`${hash.records} records arrived, ${trailer.records} were sent`);
    arrived.whole = { index, term };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  discard(): Promise<void> {
    this.#disk.arrived = undefined;
    return Promise.resolve();
  }

  #opened(): Arrived {
    const { arrived } = this.#disk;
    if (arrived === undefined) throw new Error("no snapshot is arriving");
    return arrived;
  }
}
