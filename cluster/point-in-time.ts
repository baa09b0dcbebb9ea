/**
 * Makes an ordinary backup from a continuous one: the records as they were at a time, at an index, or at its end. It
 * only reads from the store.
 */
import { join } from "node:path";
import { invariant } from "../protocol/invariant.js";
import { decodeConfiguration } from "../raft/configuration.js";
import { downloadSnapshot, LogDownload, type DownloadOptions, type Point } from "./backup/download.js";
import { Replay, saveArchive } from "./replay.js";
import { incomingName, LevelIncoming } from "./snapshots/incoming.js";
import { LevelStore } from "./store/level-store.js";

export interface PointInTimeOptions extends Omit<DownloadOptions, "snapshots"> {
  /** An empty directory for the records. The caller removes it. */
  readonly workDir: string;
  /** The archive that is written. */
  readonly file: string;
}

export interface Restored {
  readonly reached: Point;
  /** The oldest snapshot of the backup. */
  readonly earliest: Point;
  /** The entries that were applied behind the snapshot. */
  readonly entries: number;
  /** The backup has no later entry. */
  readonly isAtEnd: boolean;
}

const overlayBytesMax = 32 * 1024 * 1024;

/** @throws BackupError, which offers the last time that can be reached; StoreError; errors of the file system */
export async function restoreToPoint({ workDir, file, ...rest }: PointInTimeOptions): Promise<Restored> {
  const options = { ...rest, snapshots: await rest.folder.snapshots() };
  const { clusterId, index, configuration } = await downloadSnapshot(options, new LevelIncoming(workDir));
  const [first, earliest] = [decodeConfiguration(configuration), options.snapshots[0]];
  invariant(first !== undefined && earliest !== undefined, "a snapshot was read, and has members");
  // A store that has failed also rejects the calls below.
  const store = await LevelStore.open({ dir: join(workDir, incomingName), overlayBytesMax, onError: () => undefined });
  try {
    const replay = await Replay.open(store);
    const isAtEnd = await new LogDownload(options, replay).apply();
    await saveArchive(store, file, { clusterId, first });
    return { reached: replay.point, earliest, entries: replay.point.index - index, isAtEnd };
  } finally {
    await store.close().catch(() => undefined);
  }
}
