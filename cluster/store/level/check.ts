/**
 * Checks the files of LevelDB before it opens them, because LevelDB silently ignores some kinds of damage.
 *
 * - When it finds a damaged fragment in its log, it skips the rest of the block and continues with the next one, so
 *   batches in the middle are lost. This check refuses such a log. A log that only ends early is fine: the store is
 *   then at an earlier applied index, and the node replays the Raft log from there.
 * - When the last edit of the MANIFEST seems to be cut off, it ignores that edit. This check refuses the file if a
 *   flipped bit in a length explains it (manifest.ts).
 * - It uses the index and the filter of a table without a look at their checksums (table-check.ts).
 *
 * Damage elsewhere in a table is found when records are read, and by the check of all records (cluster/store/full-check.ts).
 * Source: doc/log_format.md of LevelDB.
 */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { damaged, readErrorOf } from "../../disk/storage-error.ts";
import { blockBytes, fragmentHeaderBytes, fragmentTypes, intactLength, isTable } from "./format.ts";
import { Manifest } from "./manifest.ts";
import { checkTable } from "./table-check.ts";

/**
 * @param options `whole`: read and check also the records in the tables
 * @throws StorageError `corrupt`
 */
export async function checkLevelFiles(dir: string, options = { whole: false }): Promise<void> {
  const names = await readdir(dir);
  const logs = names.filter((name) => /^\d+\.log$/.test(name)).sort((a, b) => Number.parseInt(a) - Number.parseInt(b));
  const hasData = names.some((name) => /^(\d+\.(log|ldb|sst)|MANIFEST-\d+)$/.test(name));
  if (hasData) {
    await checkCurrent(dir, names);
    const manifest = new Manifest(dir);
    await manifest.update();
    // LevelDB does not read tables that are not listed: the last run was still writing them.
    const { tables } = manifest;
    for (const name of names)
      if (isTable(name) && tables.has(Number.parseInt(name))) await checkTable(join(dir, name), options);
  }
  for (const [position, name] of logs.entries()) {
    const file = join(dir, name);
    const { stop, resumes } = findEnd(await contentOf(file));
    // Every batch is synced, so only the newest log can end with an unfinished one.
    if (stop !== undefined && (resumes || position < logs.length - 1))
      throw damaged("store", "batches in the middle of its log are unreadable", { file, offset: stop });
  }
}

/** Finds missing files, which LevelDB reports as I/O errors. */
async function checkCurrent(dir: string, names: readonly string[]): Promise<void> {
  const file = join(dir, "CURRENT");
  if (!names.includes("CURRENT")) throw damaged("store", "its CURRENT file is missing", { file });
  const manifest = (await contentOf(file)).toString("latin1").trimEnd();
  if (!names.includes(manifest))
    throw damaged("store", `${JSON.stringify(manifest)}, its list of files, is missing`, { file });
}

async function contentOf(file: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (error) {
    throw readErrorOf(error, "a file of the records cannot be read", { file });
  }
}

interface LogEnd {
  /** Offset of the first damaged fragment; undefined: there is none. */
  readonly stop: number | undefined;
  /** LevelDB would read intact records after it. */
  readonly resumes: boolean;
}

function findEnd(bytes: Buffer): LogEnd {
  let stop: number | undefined;
  for (let block = 0; block < bytes.length; block += blockBytes) {
    const end = Math.min(block + blockBytes, bytes.length);
    let at = block;
    while (at + fragmentHeaderBytes <= end) {
      const length = intactLength(bytes, at, end);
      if (length === undefined) break;
      const type = bytes[at + 6];
      if (stop !== undefined && (type === fragmentTypes.full || type === fragmentTypes.first))
        return { stop, resumes: true };
      at += fragmentHeaderBytes + length;
    }
    const isTrailer = end - at < fragmentHeaderBytes && end - block === blockBytes;
    if (at < end && !isTrailer) stop ??= at;
  }
  return { stop, resumes: false };
}
