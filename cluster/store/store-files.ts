/**
 * Opens all files of a store, or none.
 */
import { lockDirectory, type DirectoryLock } from "../disk/lock.js";
import { LevelRecords, type FileSizes } from "./level-records.js";
import type { AppliedMark } from "./record.js";
import { beginRun } from "./run-mark.js";
import { openIndex, type IndexFiles } from "./search-index.js";

export interface StoreFiles {
  readonly lock: DirectoryLock;
  readonly records: LevelRecords;
  readonly index: IndexFiles;
  readonly flushed: AppliedMark;
  /** The last run did not close the store properly. */
  readonly isSuspect: boolean;
}

/** @throws StorageError when the directory is in use or damaged */
export async function openFiles(dir: string, sizes: FileSizes): Promise<StoreFiles> {
  const lock = await lockDirectory(dir);
  try {
    const endedEarly = await beginRun(dir);
    const { records, applied } = await LevelRecords.open(dir, sizes);
    const index = await openIndex(dir, applied.index).catch(async (error: unknown) => {
      await records.close();
      throw error;
    });
    return { lock, records, index, flushed: applied, isSuspect: endedEarly || !applied.closed };
  } catch (error) {
    await lock.release();
    throw error;
  }
}
