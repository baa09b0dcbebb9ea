/**
 * A folder as a store: each object is a file, and its key is the path. Several processes may use one folder.
 */
import { dirname, join } from "node:path";
import { buffer } from "node:stream/consumers";
import { badKey, canBeginKey, checkKey } from "../keys.ts";
import type { Download, ObjectStore } from "../store.ts";
import { hasCode, isHang, storeErrorOf } from "./errors.ts";
import { chunkBytesMax, type Files, type OpenFile } from "./files.ts";
import { listFiles, listFolders } from "./listing.ts";
import { isReserved } from "./names.ts";
import { writeDurably, type Place } from "./writing.ts";

export interface Folder {
  /** An absolute path, which need not exist. */
  readonly root: string;
  readonly url: string;
  readonly files: Files;
}

export function openFolder({ root, url, files }: Folder): ObjectStore {
  async function atPath<T>(
    verb: string,
    key: string,
    signal: AbortSignal | undefined,
    use: (place: Place) => Promise<T>,
  ) {
    signal?.throwIfAborted();
    const path = pathOf(root, key);
    try {
      return await use({ files, root, path });
    } catch (error) {
      signal?.throwIfAborted();
      throw storeErrorOf(error, `Cannot ${verb} ${key} in ${url}`);
    }
  }

  async function* reading<T>(failed: string, items: AsyncIterable<T> | Iterable<T>, signal: AbortSignal | undefined) {
    try {
      signal?.throwIfAborted();
      yield* items;
    } catch (error) {
      signal?.throwIfAborted();
      throw storeErrorOf(error, failed);
    }
  }

  const folder = { files, root };
  return {
    url,
    put: (key, bytes, { signal } = {}) => atPath("write", key, signal, (place) => writeDurably(place, [bytes], signal)),
    get: (key, { signal } = {}) => atPath("read", key, signal, (place) => read(place, signal)),
    size: (key, { signal } = {}) => atPath("read", key, signal, sizeOf),
    putStream: (key, { chunks }, { signal } = {}) =>
      atPath("write", key, signal, (place) => writeDurably(place, chunks, signal)),
    async getStream(key, { signal } = {}) {
      const found = await atPath("read", key, signal, (place) => readStream(place, signal));
      return found && { bytes: found.bytes, chunks: reading(`Cannot read ${key} in ${url}`, found.chunks, signal) };
    },
    delete: (key, { signal } = {}) => atPath("delete", key, signal, remove),
    list: (prefix, { after = "", signal } = {}) =>
      reading(`Cannot list ${url}`, canBeginKey(prefix) ? listFiles(folder, { prefix, after, signal }) : [], signal),
    folders: ({ signal } = {}) => reading(`Cannot list ${url}`, listFolders(folder), signal),
  };
}

function pathOf(root: string, key: string): string {
  checkKey(key);
  const reserved = key.split("/").find(isReserved);
  if (reserved !== undefined) throw badKey(key, `a folder reserves the name ${reserved}`);
  if (process.platform === "win32" && /[\\:]/.test(key)) throw badKey(key, "Windows reserves \\ and :");
  return join(root, key);
}

/** The key names nothing, or a folder, or leads through a file. */
function ignoreMissing(error: unknown): undefined {
  if (hasCode(error, ["ENOENT", "EISDIR", "ENOTDIR"])) return undefined;
  throw error;
}

async function sizeOf({ files, path }: Place): Promise<number | undefined> {
  const stats = await files.stat(path).catch(ignoreMissing);
  return stats?.isFile ? stats.size : undefined;
}

async function read(place: Place, signal: AbortSignal | undefined): Promise<Uint8Array | undefined> {
  const found = await readStream(place, signal);
  const whole = found && (await buffer(found.chunks));
  return whole && new Uint8Array(whole.buffer, whole.byteOffset, whole.length);
}

async function readStream({ files, path }: Place, signal: AbortSignal | undefined): Promise<Download | undefined> {
  const file = await files.open(path, "r").catch(ignoreMissing);
  if (file === undefined) return undefined;
  let closed: Promise<void> | undefined;
  const onAbort = () => void close();
  const close = () => {
    signal?.removeEventListener("abort", onAbort);
    return (closed ??= file.close().catch(() => undefined));
  };
  try {
    const { isFile, size: bytes } = await file.stat();
    if (!isFile) return void (await close());
    signal?.throwIfAborted();
    signal?.addEventListener("abort", onAbort);
    return { bytes, chunks: chunksOf({ ...file, close }, bytes) };
  } catch (error) {
    await close();
    throw error;
  }
}

async function* chunksOf(file: OpenFile, bytes: number): AsyncGenerator<Uint8Array> {
  try {
    for (let left = bytes; left > 0;) {
      const chunk = await file.read(Math.min(left, chunkBytesMax));
      if (chunk.length === 0) throw new Error("another program has cut the file short");
      left -= chunk.length;
      yield chunk;
    }
  } finally {
    await file.close();
  }
}

async function remove({ files, root, path }: Place): Promise<void> {
  await files.unlink(path).catch(ignoreMissing);
  try {
    for (let folder = dirname(path); folder !== root; folder = dirname(folder)) await files.rmdir(folder);
  } catch (error) {
    // The first folder that is not empty ends the loop. The temporary file of a put keeps its folder in this way.
    if (isHang(error)) throw error;
  }
}
