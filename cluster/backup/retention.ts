/**
 * Deletes the objects that no restore to a kept time needs.
 *
 * A restore to a time needs the last snapshot before it, and the log behind that. So the newest snapshot always stays,
 * however old it is.
 */
import { forEachAhead } from "./ahead.js";
import type { BackupFolder } from "./folder.js";
import { logName, partsPrefixOf, snapshotName, type SnapshotId } from "./names.js";

const deletesAtOnce = 8;

/** @param keptFromMs the earliest time that must stay restorable */
export async function deleteExpired(folder: BackupFolder, keptFromMs: number): Promise<void> {
  const snapshots = await folder.snapshots();
  const position = snapshots.findLastIndex(({ timeMs }) => timeMs <= keptFromMs);
  const oldestKept = snapshots[position];
  if (oldestKept === undefined) return;
  // Snapshots go first, so that a restore never begins with one whose log or parts are gone.
  for (const expired of snapshots.slice(0, position)) {
    await folder.delete(snapshotName(expired));
    await deleteAll(folder, partsOf(folder, expired));
  }
  await deleteAll(folder, logUpTo(folder, oldestKept));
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
