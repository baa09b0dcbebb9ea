/**
 * The lock of a directory: one process uses it at a time.
 *
 * Node has no call for file locks, but LevelDB locks its directory, so an empty LevelDB in `process-lock` serves as the
 * lock. The kernel releases it when the process ends, for whatever reason, and it works between containers that share a
 * volume. A file with a process id has neither advantage. POSIX also releases the lock when this process closes any
 * descriptor of the LOCK file, so never copy that file while the lock is held.
 */
import { join } from "node:path";
import type { ClassicLevel } from "classic-level";
import { Level } from "level";
import { makeDirectory } from "./directory.ts";
import { StorageError, storageErrorKind } from "./storage-error.ts";

export const lockName = "process-lock";

export interface DirectoryLock {
  release(): Promise<void>;
}

/**
 * Locks `dir`, and creates it if it does not exist. Call it before anything in the directory is read or written.
 * @throws StorageError `in_use`
 */
export async function lockDirectory(dir: string): Promise<DirectoryLock> {
  await makeDirectory(dir);
  const path = join(dir, lockName);
  await makeDirectory(path);
  try {
    return await lock(path);
  } catch (error) {
    if (error instanceof StorageError) throw error;
    // A damaged lock holds no data, so it is replaced. Destroying it needs the lock as well.
    await (Level as unknown as typeof ClassicLevel).destroy(path);
    return await lock(path);
  }
}

async function lock(path: string): Promise<DirectoryLock> {
  const level = new Level(path);
  try {
    await level.open();
  } catch (error) {
    if (storageErrorKind(error) !== "in_use") throw error;
    throw new StorageError("in_use", "the directory is in use", { file: path }, error);
  }
  return { release: () => level.close() };
}
