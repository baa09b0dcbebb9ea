/**
 * Finds the backup of a cluster at a URL. Several clusters may back up to one URL, each into the folder of its ID.
 */
import { pointText } from "./download.js";
import { BackupError } from "./errors.js";
import { BackupFolder, type FolderOptions } from "./folder.js";
import type { SnapshotId } from "./names.js";

export interface Search extends Omit<FolderOptions, "prefix" | "mark"> {
  /** Absent: the only cluster that has a backup there. */
  readonly clusterId?: string | undefined;
}

interface Found {
  readonly clusterId: string;
  readonly folder: BackupFolder;
  readonly newest: SnapshotId;
}

/** Among more folders than these, the cluster must be named. */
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
  const lines = found
    .sort((a, b) => b.newest.timeMs - a.newest.timeMs)
    .map((one) => `--from-cluster ${one.clusterId} (last snapshot ${pointText(one.newest)})`);
  throw new BackupError([`${store.url} ${problem}. Choose one:`, ...lines].join("\n"));
}

async function findAll(search: Search): Promise<Found[]> {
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
