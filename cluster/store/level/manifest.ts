/**
 * Reads the MANIFEST of LevelDB, which lists the tables that hold the records, and writes a short one for a clone.
 *
 * LevelDB appends an edit for each merge, and begins a new file only when it is opened. So the file is read in pieces,
 * and only once.
 *
 * The directory may hold more tables: a merge gives a table its final name before it is complete, and lists it
 * afterwards.
 * Source: version_edit.cc and log_format.md of LevelDB.
 */
import { open, readFile, type FileHandle } from "node:fs/promises";
import { join } from "node:path";
import { damaged, readErrorOf } from "../../disk/storage-error.ts";
import { blockBytes, checksumOf, fragmentHeaderBytes, fragmentTypes, intactLength, NumberReader } from "./format.ts";

/** An edit of the list is a sequence of entries: a tag, then these fields. */
const fieldsOf: Readonly<Record<number, readonly ("number" | "bytes")[]>> = {
  1: ["bytes"], // comparator
  2: ["number"], // log
  3: ["number"], // next file
  4: ["number"], // last sequence
  5: ["number", "bytes"], // where the next merge starts: level, key
  6: ["number", "number"], // table removed: level, file
  7: ["number", "number", "number", "bytes", "bytes"], // table added: level, file, size, first and last key
  9: ["number"], // log before
};
const mergeStart = 5;
const removed = 6;
const added = 7;
/** The file is read in pieces of this size. */
const pieceBytes = 32 * blockBytes;

export class Manifest {
  readonly #dir: string;
  /** Name of the file. LevelDB begins a new one when it is opened. */
  name = "";
  /** Everything before this offset is in the list. */
  end = 0;
  /** The beginning of an edit whose end is still to come. */
  #parts: Buffer[] = [];
  /** The entries that count, by what they are about. */
  readonly #entries = new Map<string, Entry>();
  /** One update after the other. */
  #updated: Promise<void> = Promise.resolve();

  /** @param dir the directory of a LevelDB */
  constructor(dir: string) {
    this.#dir = dir;
  }

  /** The listed tables: their file numbers, and their sizes in bytes. */
  get tables(): ReadonlyMap<number, number> {
    const tables = [...this.#entries.values()].filter(({ tag }) => tag === added);
    return new Map(tables.map(({ file, size }) => [file, size]));
  }

  /**
   * Reads what was added since the last call. Like LevelDB, it ignores an edit whose end is missing, except if a flipped
   * bit in a length explains that. It verifies all checksums, because the short MANIFEST has its own.
   * @throws StorageError `corrupt`, or `io` when the file cannot be read
   */
  update(): Promise<void> {
    this.#updated = this.#updated.catch(() => undefined).then(() => this.#update());
    return this.#updated;
  }

  /** A MANIFEST with one edit that gives the same list. */
  toBuffer(): Buffer {
    return fragmentsOf(Buffer.concat([...this.#entries.values()].map(({ bytes }) => bytes)));
  }

  get #file(): string {
    return join(this.#dir, this.name);
  }

  async #update(): Promise<void> {
    let handle: FileHandle | undefined;
    try {
      const name = (await readFile(join(this.#dir, "CURRENT"), "latin1")).trimEnd();
      if (name !== this.name) {
        this.name = name;
        this.end = 0;
        this.#parts = [];
        this.#entries.clear();
      }
      handle = await open(this.#file);
      while (await this.#readPiece(handle));
    } catch (error) {
      throw readErrorOf(error, "the list of files cannot be read", { file: this.#file });
    } finally {
      await handle?.close();
    }
  }

  /** @returns false at the end of the file */
  async #readPiece(handle: FileHandle): Promise<boolean> {
    const start = this.end;
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(pieceBytes), 0, pieceBytes, start);
    const piece = buffer.subarray(0, bytesRead);
    for (let at = 0; at + fragmentHeaderBytes <= piece.length; at = this.end - start) {
      const left = blockBytes - (this.end % blockBytes);
      const block = piece.subarray(at, at + left);
      if (left < fragmentHeaderBytes || (block[6] === 0 && block.readUInt16LE(4) === 0)) {
        // The end of a block, which is filled with zeros.
        this.end += block.length;
        continue;
      }
      const length = intactLength(block, 0, block.length);
      if (length === undefined) {
        const isUnfinished = block.length < left && fragmentHeaderBytes + block.readUInt16LE(4) > block.length;
        if (!isUnfinished || isLengthFlipped(block)) throw this.#damaged();
        break;
      }
      this.#take(block.subarray(fragmentHeaderBytes, fragmentHeaderBytes + length), block[6]);
      this.end += fragmentHeaderBytes + length;
    }
    return this.end > start;
  }

  #take(part: Buffer, type: number | undefined): void {
    this.#parts.push(part);
    if (type !== fragmentTypes.full && type !== fragmentTypes.last) return;
    this.#apply(Buffer.concat(this.#parts));
    this.#parts = [];
  }

  #apply(edit: Buffer): void {
    const entries = entriesOf(edit);
    if (entries === undefined) throw this.#damaged();
    // An edit that moves a table to another level removes and adds it.
    for (const { tag, level, file } of entries) if (tag === removed) this.#entries.delete(`table ${level} ${file}`);
    for (const entry of entries) {
      const { tag, level, file } = entry;
      if (tag === added) this.#entries.set(`table ${level} ${file}`, entry);
      else if (tag === mergeStart) this.#entries.set(`merge ${level}`, entry);
      else if (tag !== removed) this.#entries.set(`tag ${tag}`, entry);
    }
  }

  #damaged(): Error {
    return damaged("store", "its list of files is unreadable", { file: this.#file, offset: this.end });
  }
}

interface Entry {
  readonly tag: number;
  /** For entries about tables. */
  readonly level: number;
  readonly file: number;
  readonly size: number;
  readonly bytes: Buffer;
}

/** The entries of an edit; undefined if it is damaged. */
function entriesOf(edit: Buffer): Entry[] | undefined {
  const entries: Entry[] = [];
  const numbers = new NumberReader(edit);
  while (numbers.at < edit.length) {
    const start = numbers.at;
    const tag = numbers.next();
    const fields: number[] = [];
    for (const field of fieldsOf[tag] ?? []) {
      const value = numbers.next();
      if (field === "number") fields.push(value);
      else numbers.at += value;
    }
    if (!(tag in fieldsOf) || !(numbers.at <= edit.length)) return undefined;
    const [level = 0, file = 0, size = 0] = fields;
    // A copy, because a long-lived view of a few bytes would keep the whole piece in memory.
    entries.push({ tag, level, file, size, bytes: Buffer.from(edit.subarray(start, numbers.at)) });
  }
  return entries;
}

/** Whether one flipped bit in its length is all that is wrong with the first fragment of `block`. */
function isLengthFlipped(block: Buffer): boolean {
  const masks = Array.from({ length: 16 }, (_, bit) => 1 << bit);
  return masks.some((mask) => intactLength(block, 0, block.length, mask) !== undefined);
}

/** Divides an edit into fragments, as LevelDB does. */
function fragmentsOf(edit: Buffer): Buffer {
  const fragments: Buffer[] = [];
  const dataBytes = blockBytes - fragmentHeaderBytes;
  for (let at = 0; at < edit.length; at += dataBytes) {
    const isFirst = at === 0;
    const isLast = at + dataBytes >= edit.length;
    const { full, first, middle, last } = fragmentTypes;
    const data = edit.subarray(at, at + dataBytes);
    const fragment = Buffer.concat([Buffer.alloc(fragmentHeaderBytes), data]);
    fragment.writeUInt16LE(data.length, 4);
    if (isFirst) fragment[6] = isLast ? full : first;
    else fragment[6] = isLast ? last : middle;
    fragment.writeUInt32LE(checksumOf(fragment, 6, fragment.length));
    fragments.push(fragment);
  }
  return Buffer.concat(fragments);
}
