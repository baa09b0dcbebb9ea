/**
 * Deletes the objects that no restore to a kept time needs.
 *
 * A restore to a time needs the last snapshot before it, and the log behind that. So the newest snapshot always stays,
 * however old it is.
 */
import { forEachAhead } from "./ahead.ts";
import type { BackupFolder } from "./folder.ts";
import { logName, partsPrefixOf, snapshotName, type SnapshotId } from "./names.ts";

const deletesAtOnce = 8;

/** @param keptFromMs the earliest time that must stay restorable */
export async function deleteExpired(folder: BackupFolder, keptFromMs: number): Promise<void> {
  const snapshots = await folder.snapshots();
  const position = expiredCount(snapshots, keptFromMs);
  const oldestKept = snapshots[position];
  if (oldestKept === undefined || oldestKept.timeMs > keptFromMs) return;
  // Snapshots go first, so that a restore never begins with one whose log or parts are gone.
  for (const expired of snapshots.slice(0, position)) {
    await folder.delete(snapshotName(expired));
    await deleteAll(folder, partsOf(folder, expired));
  }
  await deleteAll(folder, logUpTo(folder, oldestKept));
}

/** How many of the snapshots, from the oldest one on, no restore to a kept time needs. */
export function expiredCount(snapshots: readonly SnapshotId[], keptFromMs: number): number {
  const oldestKept = snapshots.findLastIndex(({ timeMs }) => timeMs <= keptFromMs);
  return Math.max(0, oldestKept);
}

export function deleteAll(folder: BackupFolder, names: AsyncIterable<string> | Iterable<string>): Promise<void> {
  return forEachAhead(names, deletesAtOnce, (name) => folder.delete(name));
}

async function* partsOf(folder: BackupFolder, id: SnapshotId): AsyncGenerator<string> {
  for await (const { name } of folder.list(partsPrefixOf(id))) yield name;
}

async function* logUpTo(folder: BackupFolder, { index }: SnapshotId): AsyncGenerator<string> {
  for await (const object of folder.logFrom(0)) {
    if (object.first > index) return;
    if (object.last <= index) yield logName(object);
  }
}
