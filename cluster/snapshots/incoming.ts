/**
 * Stores a snapshot while it arrives, in a store of its own: `DIR/incoming`. Each record goes where a flush would put it,
 * in LevelDB or in a value file.
 *
 * Records arrive in key order, so the last stored key says how far the transfer got, also after a crash. A complete
 * snapshot is closed, opened again and checked as a whole, because only the data on disk count.
 */
import { existsSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { compareKeys } from "../../select/keys.ts";
import { ArchiveError, type ArchiveHeader, type ArchiveTrailer } from "./archive-format.ts";
import { makeDirectory } from "../disk/directory.ts";
import { damaged } from "../disk/storage-error.ts";
import { checkLevelFiles } from "../store/level/check.ts";
import { openLevel, type Batch, type Db } from "../store/level/level.ts";
import { LevelRecords } from "../store/level-records.ts";
import {
  appliedKey,
  belongsInValueFile,
  checkRecord,
  decodeRecord,
  encodeApplied,
  encodePointer,
  encodeRecord,
  StateHash,
  type StoredPair,
} from "../store/record.ts";
import { isIntact } from "../store/value-files/check.ts";
import { ValueFiles, type Account } from "../store/value-files/value-files.ts";

export interface Incoming {
  /**
   * Begins or continues the transfer `id`, and removes the records of any other transfer.
   * @returns the last stored key; "" if there is none
   */
  open(id: string): Promise<string>;
  add(records: readonly StoredPair[]): Promise<void>;
  /**
   * Makes a store of the records, once all have arrived. It is durable and checked when this resolves.
   * @throws ArchiveError or StorageError when the records are not those of `trailer`, or the disk fails; the reason of
   * `signal`
   */
  complete(
    header: Pick<ArchiveHeader, "index" | "term" | "version">,
    trailer: ArchiveTrailer,
    signal?: AbortSignal,
  ): Promise<void>;
  /** Closes the files. The transfer can continue later. */
  close(): Promise<void>;
  /** Removes everything that has arrived. */
  discard(): Promise<void>;
}

export const incomingName = "incoming";
/** Holds the id of an incomplete transfer, and the accounts of its value files. It sorts before all keys of the engine. */
const transferKey = "\0incoming";
/** The final check reads pages of so many records or bytes: other work waits for one or two milliseconds. */
const checkMax = 1000;
const checkBytes = 1024 * 1024;
/** Each write syncs a value file first. So batches double in size up to this one, and a small transfer keeps its progress too. */
const batchBytesMax = 4 * 1024 * 1024;

interface Transfer {
  readonly id: string;
  readonly db: Db;
  readonly values: ValueFiles;
  /** The key of the last record that has arrived. */
  last: string;
  /** The records that LevelDB does not have yet, and their size. */
  batch: Batch | undefined;
  bytes: number;
  writtenBytes: number;
}

const nothingWritten = { batch: undefined, bytes: 0, writtenBytes: 0 };

export class LevelIncoming implements Incoming {
  readonly #dir: string;
  #transfer: Transfer | undefined;

  constructor(dataDir: string) {
    this.#dir = join(dataDir, incomingName);
  }

  async open(id: string): Promise<string> {
    await this.close();
    const found = await this.#resume(id).catch(() => undefined);
    if (found !== undefined) return found;
    await this.discard();
    await makeDirectory(this.#dir);
    const values = await ValueFiles.open(this.#dir, []);
    this.#transfer = { id, db: await openLevel(this.#dir), values, last: "", ...nothingWritten };
    await write(this.#transfer, { sync: true });
    return "";
  }

  async add(records: readonly StoredPair[]): Promise<void> {
    const transfer = this.#opened();
    const batch = (transfer.batch ??= transfer.db.batch());
    for (const [key, stored] of records) {
      // A record that came twice would leave dead bytes in a value file, which no account knows of.
      if (compareKeys(key, transfer.last) <= 0) continue;
      transfer.last = key;
      const place = belongsInValueFile(key, stored) ? transfer.values.append(key, stored) : undefined;
      batch.put(key, place === undefined ? stored : encodePointer(key, { place, sum: stored.readUInt32LE() }));
      transfer.bytes += key.length + stored.length;
    }
    if (transfer.bytes < Math.min(transfer.writtenBytes, batchBytesMax)) return;
    // After a failed write, the value file lacks records that it has counted. So the transfer continues from the disk.
    await write(transfer).catch((error: unknown) => this.#release().then(() => Promise.reject(error as Error)));
  }

  async complete(
    { index, term, version }: Pick<ArchiveHeader, "index" | "term" | "version">,
    trailer: ArchiveTrailer,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<void> {
    const hash = StateHash.parse(trailer.hash, trailer.records);
    const transfer = this.#opened();
    await write(transfer);
    const mark = encodeApplied({ index, term, hash, values: transfer.values.accounts, closed: true, version });
    await transfer.db.batch().put(appliedKey, mark).del(transferKey).write({ sync: true });
    await this.#release();
    const { records, applied } = await LevelRecords.open(this.#dir);
    try {
      if (applied.index !== index) throw new ArchiveError(`a store of index ${applied.index} instead of ${index}`);
      for (const account of applied.values) {
        if (!(await isIntact(records.values, account, { share: 1, signal })))
          throw damaged("store", `file ${account.file} of values is not what was stored`, { file: this.#dir });
      }
      const found = await hashOf(records, signal);
      if (found.records !== hash.records || found.digits !== hash.digits)
        throw damaged("store", `it holds ${found.records} records with hash ${found.digits}`, { file: this.#dir });
    } finally {
      await records.close();
    }
  }

  async close(): Promise<void> {
    // If the last records cannot be written, they arrive again.
    if (this.#transfer?.batch !== undefined) await write(this.#transfer).catch(() => undefined);
    await this.#release();
  }

  async discard(): Promise<void> {
    await this.#release();
    await rm(this.#dir, { recursive: true, force: true });
  }

  async #release(): Promise<void> {
    const transfer = this.#transfer;
    this.#transfer = undefined;
    transfer?.values.close();
    await transfer?.db.close();
  }

  /**
   * The last stored key of the transfer `id`; undefined if there is no such transfer.
   * @throws Error when the files are damaged
   */
  async #resume(id: string): Promise<string | undefined> {
    if (!existsSync(this.#dir)) return undefined;
    await checkLevelFiles(this.#dir);
    const db = await openLevel(this.#dir);
    try {
      const stored = await db.get(transferKey);
      if (stored === undefined || checkRecord(transferKey, stored) === undefined) return undefined;
      const found = decodeRecord(stored) as { readonly id?: string; readonly accounts: readonly Account[] };
      if (found.id !== id) return undefined;
      const [last = ""] = await db.keys({ gt: transferKey, reverse: true, limit: 1 }).all();
      // This cuts off what was appended after the last batch.
      const values = await ValueFiles.open(this.#dir, found.accounts);
      this.#transfer = { id, db, values, last, ...nothingWritten };
      return last;
    } finally {
      if (this.#transfer === undefined) await db.close();
    }
  }

  #opened(): Transfer {
    if (this.#transfer === undefined) throw new Error("no snapshot is arriving");
    return this.#transfer;
  }
}

/** The value files are synced first, so no pointer on the disk leads to a record that a crash has taken. */
async function write(transfer: Transfer, options: { readonly sync?: boolean } = {}): Promise<void> {
  const { id, db, values, batch = db.batch() } = transfer;
  transfer.batch = undefined;
  transfer.writtenBytes += transfer.bytes;
  transfer.bytes = 0;
  await values.sync();
  await batch.put(transferKey, encodeRecord(transferKey, { id, accounts: values.accounts }).bytes).write(options);
}

/** Nothing changes while it reads. @throws StorageError when a record is not what was stored */
async function hashOf(records: LevelRecords, signal: AbortSignal): Promise<StateHash> {
  const hash = new StateHash();
  const iterator = records.db.iterator({ highWaterMarkBytes: checkBytes, fillCache: false });
  try {
    for (;;) {
      const page = await iterator.nextv(checkMax);
      signal.throwIfAborted();
      if (page.length === 0) return hash;
      for (const [key, held] of page) if (key !== appliedKey) hash.add(key, records.checkHeld(key, held).sum);
    }
  } finally {
    await iterator.close();
  }
}
