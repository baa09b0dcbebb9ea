/**
 * Lists files in the order of their keys. It reads one folder at a time, and only folders that can have a wanted key.
 */
import type { Dirent, Stats } from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { isInRange, reachesRange, type Range } from "../keys.js";
import type { Listed } from "../store.js";
import { hasCode } from "./errors.js";
import { isReserved, isTemporary } from "./names.js";

/** An older temporary file was left by a process that died in a put. */
const temporaryAgeMsMax = 3_600_000;

interface Wanted extends Range {
  readonly signal: AbortSignal | undefined;
}

/** @param folder the key of a folder, with its final `/` */
export async function* listFiles(root: string, wanted: Wanted, folder = ""): AsyncGenerator<Listed> {
  for (const key of await wantedKeysIn(root, wanted, folder)) {
    wanted.signal?.throwIfAborted();
    if (key.endsWith("/")) {
      yield* listFiles(root, wanted, key);
      continue;
    }
    const file = await statIfThere(join(root, key));
    if (file?.isFile()) yield { key, bytes: file.size };
  }
}

export async function* listFolders(root: string): AsyncGenerator<string> {
  const keys = await wantedKeysIn(root, { prefix: "", after: "", signal: undefined }, "");
  yield* keys.filter((key) => key.endsWith("/")).map((key) => key.slice(0, -1));
}

/** The key of a folder ends with `/`, so it sorts where the keys in it do. */
async function wantedKeysIn(root: string, wanted: Wanted, folder: string): Promise<string[]> {
  const keys: Buffer[] = [];
  for (const entry of await entriesOf(join(root, folder))) {
    const key = folder + entry.name;
    if (isTemporary(entry.name)) await removeIfAbandoned(join(root, key));
    if (isReserved(entry.name)) continue;
    const target = entry.isSymbolicLink() ? await statIfThere(join(root, key)) : entry;
    if (!target?.isDirectory()) {
      if (isInRange(key, wanted)) keys.push(Buffer.from(key));
    } else if (reachesRange(`${key}/`, wanted)) {
      keys.push(Buffer.from(`${key}/`));
    }
  }
  return keys.sort((a, b) => a.compare(b)).map(String);
}

async function entriesOf(path: string): Promise<Dirent[]> {
  try {
    return await readdir(path, { withFileTypes: true });
  } catch (error) {
    if (hasCode(error, ["ENOENT"])) return [];
    throw error;
  }
}

async function statIfThere(path: string): Promise<Stats | undefined> {
  try {
    return await stat(path);
  } catch (error) {
    if (hasCode(error, ["ENOENT"])) return undefined;
    throw error;
  }
}

async function removeIfAbandoned(path: string): Promise<void> {
  try {
    if (Date.now() - (await stat(path)).mtimeMs > temporaryAgeMsMax) await rm(path);
  } catch {
    // The put has ended meanwhile, or this user may only read.
  }
}
