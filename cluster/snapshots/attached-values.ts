/**
 * The large values of a backup file. They follow its archive, or are alone in a second file.
 *
 * Format 1 is `value … · index · footer`. The values are as the store has them, and their keys have their hashes. The index
 * is JSON: `[[key, offset, bytes], …]`. The footer is `size of the archive (8 bytes) · size of the index (8) · "slctval" ·
 * format (1)`, with little-endian numbers. A file without values has none of this.
 */
import { createReadStream } from "node:fs";
import { open, stat, type FileHandle } from "node:fs/promises";
import { Readable } from "node:stream";
import type { Download } from "../object-store/store.ts";
import { syncHandle } from "../disk/directory.ts";
import { isMissing } from "../disk/storage-error.ts";
import { ArchiveError } from "./archive-format.ts";

type Row = readonly [key: string, offset: number, bytes: number];

export interface AttachedValues {
  /** The archive ends here. */
  readonly archiveBytes: number;
  get(key: string, signal: AbortSignal): Download | undefined;
}

const magic = Buffer.from("slctval");
const format = 1;
const footerBytes = 24;

/** @returns undefined if the file is missing, or has no values @throws ArchiveError */
export async function readAttached(file: string): Promise<AttachedValues | undefined> {
  const stats = await stat(file).catch((error: unknown) => {
    if (!isMissing(error)) throw error;
  });
  if (!stats?.isFile() || stats.size < footerBytes) return undefined;
  const footerAt = stats.size - footerBytes;
  const footer = await readAt(file, footerAt, footerBytes);
  if (!footer.subarray(16, -1).equals(magic)) return undefined;
  if (footer.at(-1) !== format)
    throw new ArchiveError(`its large values have format ${footer.at(-1)}, which a newer slct wrote. Use that release`);
  const archiveBytes = Number(footer.readBigUInt64LE(0));
  const indexBytes = Number(footer.readBigUInt64LE(8));
  if (archiveBytes + indexBytes > footerAt) throw damaged();
  const rows = rowsOf(await readAt(file, footerAt - indexBytes, indexBytes));
  const get: AttachedValues["get"] = (key, signal) => {
    const [, start, bytes] = rows.get(key) ?? [];
    if (start === undefined || bytes === undefined) return undefined;
    if (bytes === 0) return { bytes, chunks: Readable.from([]) };
    // The reader gets the error of the stream, if there is a reader.
    const chunks = createReadStream(file, { start, end: start + bytes - 1, signal }).on("error", () => undefined);
    return { bytes, chunks };
  };
  return { archiveBytes, get };
}

function rowsOf(index: Buffer): Map<string, Row> {
  try {
    return new Map((JSON.parse(index.toString()) as Row[]).map((row) => [row[0], row]));
  } catch {
    throw damaged();
  }
}

function damaged(): ArchiveError {
  return new ArchiveError("the index of its large values is damaged");
}

async function readAt(file: string, position: number, length: number): Promise<Buffer> {
  const handle = await open(file, "r");
  try {
    return (await handle.read(Buffer.alloc(length), 0, length, position)).buffer;
  } finally {
    await handle.close();
  }
}

/** Adds a value. If its chunks end with an error, the file is as before. One call must end before the next begins. */
export type Attach = (key: string, value: Download) => Promise<void>;

/** Lets `fill` add values to `file`, which is created if it is missing. It is durable when this resolves. */
export async function attachValues<T>(file: string, fill: (attach: Attach) => Promise<T>): Promise<T> {
  const handle = await open(file, "a", 0o600);
  try {
    const archiveBytes = (await handle.stat()).size;
    const rows: Row[] = [];
    const result = await fill(async (key, { chunks }) => {
      const offset = (await handle.stat()).size;
      rows.push([key, offset, await append(handle, offset, chunks)]);
    });
    if (rows.length > 0) await handle.appendFile(endOf(rows, archiveBytes));
    await syncHandle(handle);
    return result;
  } finally {
    await handle.close();
  }
}

/** @returns the number of bytes */
async function append(handle: FileHandle, offset: number, chunks: Download["chunks"]): Promise<number> {
  try {
    for await (const chunk of chunks) await handle.appendFile(chunk);
    return (await handle.stat()).size - offset;
  } catch (error) {
    await handle.truncate(offset);
    throw error;
  }
}

function endOf(rows: readonly Row[], archiveBytes: number): Buffer {
  const index = Buffer.from(JSON.stringify(rows));
  const sizes = Buffer.alloc(16);
  sizes.writeBigUInt64LE(BigInt(archiveBytes), 0);
  sizes.writeBigUInt64LE(BigInt(index.length), 8);
  return Buffer.concat([index, sizes, magic, Buffer.of(format)]);
}
