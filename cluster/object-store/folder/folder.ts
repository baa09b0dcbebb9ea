/**
 * A folder as a store: each object is a file, and its key is the path. Several processes may use one folder.
 */
import { open, readFile, rmdir, unlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import { badKey, canBeginKey, checkKey } from "../keys.js";
import type { Download, ObjectStore } from "../store.js";
import { hasCode, storeErrorOf } from "./errors.js";
import { listFiles, listFolders } from "./listing.js";
import { isReserved } from "./names.js";
import { writeDurably } from "./writing.js";

/** @param root an absolute path, which need not exist */
export function openFolder({ root, url }: { readonly root: string; readonly url: string }): ObjectStore {
  async function atPath<T>(
    verb: string,
    key: string,
    signal: AbortSignal | undefined,
    use: (path: string) => Promise<T>,
  ) {
    signal?.throwIfAborted();
    const path = pathOf(root, key);
    try {
      return await use(path);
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

  return {
    url,
    put: (key, bytes, { signal } = {}) =>
      atPath("write", key, signal, (path) => writeDurably({ root, path }, bytes, signal)),
    get: (key, { signal } = {}) => atPath("read", key, signal, (path) => read(path, signal)),
    putStream: (key, { chunks }, { signal } = {}) =>
      atPath("write", key, signal, (path) => writeDurably({ root, path }, chunks, signal)),
    async getStream(key, { signal } = {}) {
      const found = await atPath("read", key, signal, (path) => readStream(path, signal));
      return found && { bytes: found.bytes, chunks: reading(`Cannot read ${key} in ${url}`, found.chunks, signal) };
    },
    delete: (key, { signal } = {}) => atPath("delete", key, signal, (path) => remove({ root, path })),
    list: (prefix, { after = "", signal } = {}) =>
      reading(`Cannot list ${url}`, canBeginKey(prefix) ? listFiles(root, { prefix, after, signal }) : [], signal),
    folders: ({ signal } = {}) => reading(`Cannot list ${url}`, listFolders(root), signal),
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
const noSuchFile = ["ENOENT", "EISDIR", "ENOTDIR"];

async function read(path: string, signal: AbortSignal | undefined): Promise<Uint8Array | undefined> {
  try {
    const file = await readFile(path, { signal });
    return new Uint8Array(file.buffer, file.byteOffset, file.length);
  } catch (error) {
    if (hasCode(error, noSuchFile)) return undefined;
    throw error;
  }
}

async function readStream(path: string, signal: AbortSignal | undefined): Promise<Download | undefined> {
  let file;
  try {
    file = await open(path, "r");
    const stats = await file.stat();
    if (!stats.isFile()) return void (await file.close());
    // The stream closes the file. The reader gets its error, if there is a reader.
    return { bytes: stats.size, chunks: file.createReadStream({ signal }).on("error", () => undefined) };
  } catch (error) {
    await file?.close();
    if (hasCode(error, noSuchFile)) return undefined;
    throw error;
  }
}

async function remove({ root, path }: { readonly root: string; readonly path: string }): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    if (!hasCode(error, noSuchFile)) throw error;
  }
  try {
    for (let folder = dirname(path); folder !== root; folder = dirname(folder)) await rmdir(folder);
  } catch {
    // The first folder that is not empty ends the loop. The temporary file of a put keeps its folder in this way.
  }
}
