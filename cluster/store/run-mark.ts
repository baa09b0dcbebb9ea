/**
 * Tells the next start that records may be unreadable.
 *
 * LevelDB maps its tables into memory. If the disk cannot read a page of one, the system ends the process (SIGBUS)
 * before it can report anything, and the next process would end at the same record. So the store counts the runs that
 * ended early. After the first one, it checks all records in the background. If that run ends early as well, the next
 * start first reads all tables as files: then an error of the disk is an error, and the store is repaired.
 *
 *   DIR/unchecked   how many runs began since the store was closed or checked
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readIfThere } from "../disk/directory.ts";
import { checkLevelFiles } from "./level/check.ts";

const markName = "unchecked";

/**
 * Call it before LevelDB is opened.
 * @returns whether the run before ended early
 * @throws StorageError `corrupt`
 */
export async function beginRun(dir: string): Promise<boolean> {
  const runs = Number(readIfThere(join(dir, markName)) ?? 0);
  if (runs > 1) await checkLevelFiles(dir, { whole: true });
  setRuns(dir, runs + 1);
  return runs > 0;
}

/** All records were read, so this run is the first one that may end early. */
export function markChecked(dir: string): void {
  setRuns(dir, 1);
}

/** Makes the next start read all tables. */
export function markSuspect(dir: string): void {
  try {
    setRuns(dir, 2);
  } catch {
    // The disk has failed already.
  }
}

export function endRun(dir: string): void {
  rmSync(join(dir, markName), { force: true });
}

/** The mark need not be durable, because it detects the end of a process and not that of the machine. */
function setRuns(dir: string, runs: number): void {
  writeFileSync(join(dir, markName), String(runs), { mode: 0o600 });
}
