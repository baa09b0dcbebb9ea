/**
 * Lists files in the order of their keys. It reads one folder at a time, and only folders that can have a wanted key.
 */
import { join } from "node:path";
import { isInRange, reachesRange, type Range } from "../keys.ts";
import type { Listed } from "../store.ts";
import { hasCode, isHang } from "./errors.ts";
import type { Entry, Files, Stats } from "./files.ts";
import { isReserved, isTemporary } from "./names.ts";

/** An older temporary file was left by a process that died in a put. */
const temporaryAgeMsMax = 3_600_000;

interface Top {
  readonly files: Files;
  readonly root: string;
}

interface Wanted extends Range {
  readonly signal: AbortSignal | undefined;
}

/** @param folder the key of a folder, with its final `/` */
export async function* listFiles(top: Top, wanted: Wanted, folder = ""): AsyncGenerator<Listed> {
  for (const key of await wantedKeysIn(top, wanted, folder)) {
    wanted.signal?.throwIfAborted();
    if (key.endsWith("/")) {
      yield* listFiles(top, wanted, key);
      continue;
    }
    const file = await statIfThere(top.files, join(top.root, key));
    if (file?.isFile) yield { key, bytes: file.size };
  }
}

export async function* listFolders(top: Top): AsyncGenerator<string> {
  const keys = await wantedKeysIn(top, { prefix: "", after: "", signal: undefined }, "");
  yield* keys.filter((key) => key.endsWith("/")).map((key) => key.slice(0, -1));
}

/** The key of a folder ends with `/`, so it sorts where the keys in it do. */
async function wantedKeysIn({ files, root }: Top, wanted: Wanted, folder: string): Promise<string[]> {
  const keys: Buffer[] = [];
  for (const entry of await entriesOf(files, join(root, folder))) {
    const key = folder + entry.name;
    if (isTemporary(entry.name)) await removeIfAbandoned(files, join(root, key));
    if (isReserved(entry.name)) continue;
    const target = entry.isLink ? await statIfThere(files, join(root, key)) : entry;
    if (!target?.isDirectory) {
      if (isInRange(key, wanted)) keys.push(Buffer.from(key));
    } else if (reachesRange(`${key}/`, wanted)) {
      keys.push(Buffer.from(`${key}/`));
    }
  }
  return keys.sort((a, b) => a.compare(b)).map(String);
}

async function entriesOf(files: Files, path: string): Promise<Entry[]> {
  try {
    return await files.entries(path);
  } catch (error) {
    if (hasCode(error, ["ENOENT"])) return [];
    throw error;
  }
}

async function statIfThere(files: Files, path: string): Promise<Stats | undefined> {
  try {
    return await files.stat(path);
  } catch (error) {
    if (hasCode(error, ["ENOENT"])) return undefined;
    throw error;
  }
}

async function removeIfAbandoned(files: Files, path: string): Promise<void> {
  try {
    if (Date.now() - (await files.stat(path)).mtimeMs > temporaryAgeMsMax) await files.unlink(path);
  } catch (error) {
    // The put has ended meanwhile, or this user may only read.
    if (isHang(error)) throw error;
  }
}
