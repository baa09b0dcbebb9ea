/**
 * Reads the value files: the format of their frames, and a reader that keeps some files open.
 *
 * A value file is a sequence of frames:
 * `length of the record (4 bytes, little endian) · length of the key (2) · key · record`.
 */
import { closeSync, openSync, read, readSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { isMissing, readErrorOf, StorageError } from "../../disk/storage-error.ts";

/** Where a record is in the value files. */
export interface ValuePosition {
  readonly file: number;
  /** Offset of the record, behind the start of its frame. */
  readonly offset: number;
  /** Bytes of the record. */
  readonly length: number;
}

export function valueFileName(file: number): string {
  return `${String(file).padStart(8, "0")}.values`;
}

// ------------------------------------------------------------------------------------------------------- frames

const frameHeaderBytes = 6;

export interface Frame {
  readonly key: string;
  readonly record: Buffer;
  /** Where the record starts in the bytes that were read. */
  readonly from: number;
}

export function frameBytes(key: string, recordBytes: number): number {
  return frameHeaderBytes + Buffer.byteLength(key) + recordBytes;
}

/** The start of a frame, up to its record of `recordBytes`. */
export function frameHead(key: string, recordBytes: number): Buffer {
  const head = Buffer.allocUnsafe(frameBytes(key, 0));
  head.writeUInt32LE(recordBytes);
  head.writeUInt16LE(head.length - frameHeaderBytes, 4);
  head.write(key, frameHeaderBytes);
  return head;
}

/** The end of the frame at `at`. If `bytes` end within its header, the end of the header. */
export function frameEnd(bytes: Buffer, at: number): number {
  if (bytes.length - at < frameHeaderBytes) return at + frameHeaderBytes;
  return at + frameHeaderBytes + bytes.readUInt16LE(at + 4) + bytes.readUInt32LE(at);
}

/** The frame at `at`, which must be complete. */
export function readFrame(bytes: Buffer, at: number): Frame {
  const from = at + frameHeaderBytes + bytes.readUInt16LE(at + 4);
  const record = bytes.subarray(from, frameEnd(bytes, at));
  return { key: bytes.toString("utf8", at + frameHeaderBytes, from), record, from };
}

export interface FoundRecord {
  readonly key: string;
  readonly record: Buffer;
  readonly place: ValuePosition;
  /** Where the next frame starts in the file. */
  readonly end: number;
}

/** The complete frames of a chunk. @param offset of the chunk in the file */
function* framesOf(chunk: Buffer, file: number, offset: number): Generator<FoundRecord> {
  for (let at = 0; at < chunk.length;) {
    const end = frameEnd(chunk, at);
    if (end > chunk.length) return;
    const { key, record, from } = readFrame(chunk, at);
    yield { key, record, place: { file, offset: offset + from, length: record.length }, end: offset + end };
    at = end;
  }
}

// ------------------------------------------------------------------------------------------------------- reader

/** A file stays open until all reads have ended, even if it was removed. */
interface OpenFile {
  readonly fd: number;
  reads: number;
  isForgotten: boolean;
}

/** Files that are kept open. Reads may hold further ones. */
const openFilesMax = 64;
/** Bytes of one read of frames; more for a frame that is larger. */
const chunkBytes = 1024 * 1024;
const readAsync = promisify(read);

export class ValueReader {
  readonly #dir: string;
  /** Least recently used first. */
  readonly #open = new Map<number, OpenFile>();
  #isClosed = false;

  constructor(dir: string) {
    this.#dir = dir;
  }

  /** @throws StorageError `corrupt` when the file is missing, too short or unreadable */
  readSync({ file, offset, length }: ValuePosition): Buffer {
    const { fd } = this.#opened(file);
    const bytes = Buffer.allocUnsafeSlow(length);
    try {
      for (let at = 0; at < length;) {
        const count = readSync(fd, bytes, at, length - at, offset + at);
        if (count === 0) throw this.#tooShort(file, offset);
        at += count;
      }
    } catch (error) {
      throw this.#unreadable(error, file, offset);
    }
    return bytes;
  }

  /** Reads in the background. The caller pins the value files. @throws as {@link readSync} */
  async read({ file, offset, length }: ValuePosition): Promise<Buffer> {
    const opened = this.#opened(file);
    const bytes = Buffer.allocUnsafeSlow(length);
    opened.reads++;
    try {
      for (let at = 0; at < length;) {
        const { bytesRead } = await readAsync(opened.fd, bytes, at, length - at, offset + at);
        if (bytesRead === 0) throw this.#tooShort(file, offset);
        at += bytesRead;
      }
    } catch (error) {
      throw this.#unreadable(error, file, offset);
    } finally {
      opened.reads--;
      closeUnused(opened);
    }
    return bytes;
  }

  /**
   * Reads at least one frame, from `offset` on. The caller pins the value files.
   * @returns undefined if the first frame reaches beyond the `bytes` of the file, which means that its head is damaged
   * @throws as {@link readSync}
   */
  async readFrames(
    { file, bytes }: { readonly file: number; readonly bytes: number },
    offset: number,
  ): Promise<Iterable<FoundRecord> | undefined> {
    for (let length = Math.min(chunkBytes, bytes - offset); ;) {
      const chunk = await this.read({ file, offset, length });
      const end = frameEnd(chunk, 0);
      if (end <= length) return framesOf(chunk, file, offset);
      if (offset + end > bytes) return undefined;
      length = end;
    }
  }

  /** Closes a file that is about to be removed, once its reads have ended. */
  forget(file: number): void {
    const opened = this.#open.get(file);
    if (opened === undefined) return;
    this.#open.delete(file);
    opened.isForgotten = true;
    closeUnused(opened);
  }

  close(): void {
    this.#isClosed = true;
    for (const file of [...this.#open.keys()]) this.forget(file);
  }

  #opened(file: number): OpenFile {
    if (this.#isClosed) throw new Error("the store is closed");
    const opened = this.#open.get(file) ?? { fd: this.#openFile(file), reads: 0, isForgotten: false };
    this.#open.delete(file);
    this.#open.set(file, opened);
    const [oldest] = this.#open.keys();
    if (oldest !== undefined && this.#open.size > openFilesMax) this.forget(oldest);
    return opened;
  }

  #openFile(file: number): number {
    const path = this.#path(file);
    try {
      return openSync(path, "r");
    } catch (error) {
      const what = "it cannot be opened";
      // LevelDB points into it, so it must exist.
      if (isMissing(error)) throw new StorageError("corrupt", what, { file: path }, error);
      throw readErrorOf(error, what, { file: path });
    }
  }

  #unreadable(error: unknown, file: number, offset: number): Error {
    return readErrorOf(error, "it cannot be read", { file: this.#path(file), offset });
  }

  #tooShort(file: number, offset: number): StorageError {
    return new StorageError("corrupt", "it ends too early", { file: this.#path(file), offset });
  }

  #path(file: number): string {
    return join(this.#dir, valueFileName(file));
  }
}

function closeUnused({ fd, reads, isForgotten }: OpenFile): void {
  if (isForgotten && reads === 0) closeSync(fd);
}
