/** Copies the directory of an open store, as a crash would leave it. */
import { cpSync, readdirSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { lockName } from "../../cluster/disk/lock.ts";

/** Reading LevelDB's lock file would release the lock. */
const filter = (path: string): boolean => ![lockName, "LOCK"].includes(basename(path));
const attemptsMax = 1000;

/**
 * LevelDB merges tables and the log prepares segments in the background. So a copy counts only if the files are the
 * same before and after.
 */
export function copyAsCrashed(from: string, to: string): void {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    try {
      const before = filesOf(from);
      cpSync(from, to, { recursive: true, filter });
      if (filesOf(from) === before) return;
    } catch (error) {
      // A listed file was removed before it was copied.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
    rmSync(to, { recursive: true, force: true });
  }
  throw new Error(`${from} changed during each of ${String(attemptsMax)} copies`);
}

function filesOf(dir: string): string {
  const names = (readdirSync(dir, { recursive: true }) as string[]).sort();
  const stateOf = (name: string) => {
    const { size, mtimeMs } = statSync(join(dir, name));
    return [name, size, mtimeMs].join(":");
  };
  return names.map(stateOf).join("\n");
}
