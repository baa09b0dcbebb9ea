/**
 * The value files: append-only files for large records. LevelDB holds pointers into them.
 *
 * LevelDB writes a value again in every merge, which for 10 KB costs more than everything else in a write. Here a
 * record is written once, and again only if it is still needed when much space is not (collector.ts). A
 * file is synced before the batch that points into it. After a crash, the next run cuts off what no batch points to,
 * and continues with the last file.
 * Source: "WiscKey" (FAST '16).
 *
 *   DIR/values/00000001.values   frames, as in reader.ts
 */
import { closeSync, fdatasync, openSync, statSync } from "node:fs";
import { readdir, rm, truncate } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { makeDirectory, syncDirectory } from "../../disk/directory.ts";
import { writeAll } from "../../disk/write.ts";
import { failpoint } from "../../failpoint.ts";
import { StorageError } from "../../disk/storage-error.ts";
import { invariant } from "../../../protocol/frozen/invariant.ts";
import { frameBytes, frameHead, ValueReader, valueFileName, type ValuePosition } from "./reader.ts";

/** The size of a file, and how much of it is dead, which means that nothing points to it. */
export interface Account {
  readonly file: number;
  readonly bytes: number;
  readonly dead: number;
}

/** The file that records are appended to. */
interface Active {
  readonly file: number;
  readonly fd: number;
  /** The size that the file has once all pending records are written. */
  bytes: number;
  /** The name of the file is durable in its directory. */
  isNamed: boolean;
}

/** A reader for which files must be kept. */
interface Pin {
  /** Number of the newest file that it may read. */
  readonly newest: number;
}

/** Size of a value file, if `LevelStoreOptions` does not say otherwise. */
const fileBytesDefault = 64 * 1024 * 1024;
/** Records are moved out of a file when this part of it is dead. */
const deadShare = 0.5;
/**
 * They are moved only when this part of all files is dead too. Files are in the order of time, so retention empties the oldest
 * by itself, and to move its last records would be wasted work.
 */
const deadShareOfAll = 0.25;
const namePattern = /^(\d{8,})\.values$/;
const syncAsync = promisify(fdatasync);

export class ValueFiles {
  readonly #dir: string;
  readonly #fileBytesMax: number;
  readonly #accounts: Map<number, { bytes: number; dead: number }>;
  readonly reader: ValueReader;
  /** Files that will not be needed after the next batch. */
  #dropped: number[] = [];
  /** Files that are no longer needed, with the readers that may still use them. */
  readonly #removable = new Map<number, Set<Pin>>();
  readonly #pins = new Set<Pin>();
  /** Files that have records since the last {@link sync}. LevelDB does not point to all of them yet. */
  readonly #unsettled = new Set<number>();
  #newest: number;
  /** The file whose records are being moved to another one. */
  collecting: number | undefined;
  #active: Active | undefined;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #diedBytes = 0;

  /**
   * @param dir the directory of the store
   * @param accounts the files named in the applied mark; others are removed
   * @param fileBytesMax a file of this size is full
   * @throws StorageError `corrupt` when a file is missing or too short
   */
  static async open(dir: string, accounts: readonly Account[], fileBytesMax = fileBytesDefault): Promise<ValueFiles> {
    const values = new ValueFiles(join(dir, "values"), accounts, fileBytesMax);
    await makeDirectory(values.#dir);
    for (const { file, bytes } of accounts) {
      const path = values.#path(file);
      const size = statSync(path, { throwIfNoEntry: false })?.size;
      if (size === undefined || size < bytes)
        throw new StorageError("corrupt", `it has ${size ?? "no"} bytes where ${bytes} were stored`, { file: path });
      if (size > bytes) await truncate(path, bytes);
    }
    for (const name of await readdir(values.#dir)) {
      const number = Number(namePattern.exec(name)?.[1] ?? 0);
      if (number > 0 && !values.#accounts.has(number)) await rm(join(values.#dir, name));
    }
    values.#continueLast();
    return values;
  }

  private constructor(dir: string, accounts: readonly Account[], fileBytesMax: number) {
    this.#dir = dir;
    this.reader = new ValueReader(dir);
    this.#fileBytesMax = fileBytesMax;
    this.#accounts = new Map(accounts.map(({ file, bytes, dead }) => [file, { bytes, dead }]));
    this.#newest = Math.max(0, ...this.#accounts.keys());
  }

  /** The accounts that the next batch stores with its applied mark. */
  get accounts(): Account[] {
    return [...this.#accounts].map(([file, { bytes, dead }]) => ({ file, bytes, dead }));
  }

  /** Whether the file is still needed. Its records may be read while a pin from before this call is held. */
  has(file: number): boolean {
    return this.#accounts.has(file);
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Bytes that became dead since the last {@link sync}. */
  get diedBytes(): number {
    return this.#diedBytes;
  }

  // ------------------------------------------------------------------------------------------------------ writing

  /** Appends a record, given in one or more pieces. LevelDB must not point to it before {@link sync}. */
  append(key: string, ...record: readonly Uint8Array[]): ValuePosition {
    const active = (this.#active ??= this.#begin());
    const length = record.reduce((sum, piece) => sum + piece.length, 0);
    const head = frameHead(key, length);
    const place = { file: active.file, offset: active.bytes + head.length, length };
    this.#unsettled.add(active.file);
    this.#pending.push(head, ...record);
    this.#pendingBytes += head.length + length;
    active.bytes += head.length + length;
    return place;
  }

  /** Writes the pending records, without a sync. */
  async write(): Promise<void> {
    const active = this.#active;
    const pending = this.#pending;
    const bytes = this.#pendingBytes;
    if (active === undefined) return;
    this.#pending = [];
    this.#pendingBytes = 0;
    if (pending.length > 0) await writeAll(active.fd, pending, active.bytes - bytes);
    this.#account(active.file).bytes += bytes;
    if (active.bytes >= this.#fileBytesMax) await this.#end();
  }

  /** All appended records are durable when it resolves. */
  async sync(): Promise<void> {
    await this.write();
    failpoint("values.before-sync");
    if (this.#active !== undefined) await this.#makeDurable(this.#active);
    this.#unsettled.clear();
    this.#diedBytes = 0;
  }

  /** Marks the record of `key` at `place` as dead. */
  release(key: string, place: ValuePosition): void {
    const bytes = frameBytes(key, place.length);
    this.#account(place.file).dead += bytes;
    this.#diedBytes += bytes;
  }

  /** Keeps all files that LevelDB points to now, until the returned function is called. */
  pin(): () => void {
    const pin: Pin = { newest: this.#newest };
    this.#pins.add(pin);
    return () => {
      this.#pins.delete(pin);
      for (const blockers of this.#removable.values()) blockers.delete(pin);
    };
  }

  // ---------------------------------------------------------------------------------------------------- collecting

  /** Whether the record at `place` may have been moved, because its file is being collected or is gone. */
  isMoving(place: ValuePosition | undefined): boolean {
    return place !== undefined && (place.file === this.collecting || !this.#accounts.has(place.file));
  }

  /** The next file to collect: the one with the largest dead part, if that is large enough. */
  get worst(): Account | undefined {
    const full = this.accounts.filter(({ file }) => file !== this.#active?.file && !this.#unsettled.has(file));
    const share = ({ bytes, dead }: Account): number => dead / bytes;
    const sumOf = (part: "bytes" | "dead"): number => full.reduce((sum, account) => sum + account[part], 0);
    const shareMin = sumOf("dead") >= deadShareOfAll * sumOf("bytes") ? deadShare : 1;
    return full.filter((account) => share(account) >= shareMin).sort((a, b) => share(b) - share(a))[0];
  }

  /**
   * Removes a file from the next applied mark. No record in it may be alive.
   * @returns false if one is: the file stays
   */
  drop(file: number): boolean {
    const { bytes, dead } = this.#account(file);
    if (dead !== bytes) return false;
    this.#accounts.delete(file);
    this.#dropped.push(file);
    return true;
  }

  /** Removes dropped files that no reader needs. Call it when the batch is durable. */
  async removeDropped(): Promise<void> {
    // Readers that began before this batch see LevelDB as it was before.
    for (const file of this.#dropped)
      this.#removable.set(file, new Set([...this.#pins].filter(({ newest }) => newest >= file)));
    this.#dropped = [];
    for (const [file, blockers] of this.#removable) {
      if (blockers.size > 0) continue;
      this.#removable.delete(file);
      this.reader.forget(file);
      await rm(this.#path(file), { force: true });
    }
  }

  close(): void {
    this.reader.close();
    if (this.#active !== undefined) closeSync(this.#active.fd);
    this.#active = undefined;
  }

  #begin(): Active {
    const file = ++this.#newest;
    this.#accounts.set(file, { bytes: 0, dead: 0 });
    return { file, fd: openSync(this.#path(file), "wx", 0o600), bytes: 0, isNamed: false };
  }

  /** Continues with the last file unless it is full, so that restarts do not leave many small files. */
  #continueLast(): void {
    const file = this.#newest;
    const bytes = this.#accounts.get(file)?.bytes ?? this.#fileBytesMax;
    if (bytes < this.#fileBytesMax) this.#active = { file, fd: openSync(this.#path(file), "r+"), bytes, isNamed: true };
  }

  async #end(): Promise<void> {
    const active = this.#active;
    if (active === undefined) return;
    await this.#makeDurable(active);
    this.#active = undefined;
    closeSync(active.fd);
  }

  async #makeDurable(active: Active): Promise<void> {
    await syncAsync(active.fd);
    if (!active.isNamed) await syncDirectory(this.#dir);
    active.isNamed = true;
  }

  #account(file: number): { bytes: number; dead: number } {
    const account = this.#accounts.get(file);
    invariant(account !== undefined, `there is a file ${file} of values`);
    return account;
  }

  #path(file: number): string {
    return join(this.#dir, valueFileName(file));
  }
}
