/**
 * Finds the backup of a cluster at a URL. Several clusters may back up to one URL, each into the folder of its ID.
 */
import { byteCountText } from "../../runs/views/value-text.ts";
import { stampOf } from "../codec.ts";
import { pointText } from "./download.ts";
import { BackupError, ignoreBackupError } from "./errors.ts";
import { BackupFolder, type FolderOptions, type ListedLog } from "./folder.ts";
import { partsPrefixOf, type SnapshotId } from "./names.ts";

export interface Search extends Omit<FolderOptions, "prefix" | "mark"> {
  /** Absent: the only cluster that has a backup there. */
  readonly clusterId?: string | undefined;
}

export interface Found {
  readonly clusterId: string;
  readonly folder: BackupFolder;
  readonly newest: SnapshotId;
}

/** If a URL has more folders than this, the user must name the cluster. */
const foldersMax = 1000;

/** @returns a folder that has a snapshot @throws BackupError, StoreError */
export async function findBackup(search: Search): Promise<BackupFolder> {
  const { store, clusterId } = search;
  // The URL may be that of the cluster's own folder.
  const named = new BackupFolder({ ...search, prefix: clusterId === undefined ? "" : `${clusterId}/` });
  if ((await named.snapshots()).length > 0) return named;
  const found = await findAll(search);
  const [first] = found;
  if (first === undefined)
    throw new BackupError(`${store.url} has no backup with a complete snapshot. Give the URL of --backup-to`);
  if (found.length === 1 && clusterId === undefined) return first.folder;
  const problem = clusterId === undefined ? "has backups of several clusters" : `has no backup of cluster ${clusterId}`;
  const ends = await Promise.all(found.map(endOf));
  const lines = ends
    .sort((a, b) => b.point.timeMs - a.point.timeMs)
    .map((end) => {
      const point = `${end.isSnapshot ? "its log cannot be read here, last snapshot" : "last write"} ${pointText(end.point)}`;
      return `--from-cluster ${end.clusterId} (${point}, ${byteCountText(end.bytes)})`;
    });
  throw new BackupError([`${store.url} ${problem}. Choose one:`, ...lines].join("\n"));
}

/** The last write of a backup, and the size of the snapshot and the log that a restore of it reads. */
async function endOf({ clusterId, folder, newest }: Found) {
  let bytes = 0;
  for await (const part of folder.list(partsPrefixOf(newest))) bytes += part.bytes;
  let last: ListedLog | undefined;
  for await (const object of folder.logBehind(newest.index)) {
    bytes += object.bytes;
    if (object.last >= (last?.last ?? 0)) last = object;
  }
  // Without its key, a backup shows only the time of its snapshot.
  const log = last && (await folder.getLog(last).catch(ignoreBackupError));
  if (last && !log) return { clusterId, bytes, isSnapshot: true, point: newest };
  const timeMs = log?.entries.map(stampOf).findLast((stamp) => stamp !== undefined) ?? newest.timeMs;
  return { clusterId, bytes, isSnapshot: false, point: { index: last?.last ?? newest.index, timeMs } };
}

/** The clusters that have a backup at the URL. @throws BackupError if it has too many folders; StoreError */
export async function findAll(search: Search): Promise<Found[]> {
  const { store, signal } = search;
  const found: Found[] = [];
  let count = 0;
  for await (const clusterId of store.folders({ signal })) {
    if (++count > foldersMax)
      throw new BackupError(`${store.url} has more than ${foldersMax} folders. Name one with --from-cluster ID`);
    const folder = new BackupFolder({ ...search, prefix: `${clusterId}/` });
    const newest = (await folder.snapshots()).at(-1);
    if (newest !== undefined) found.push({ clusterId, folder, newest });
  }
  return found;
}
