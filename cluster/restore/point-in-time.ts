/**
 * Makes an ordinary backup from a continuous one: the records as they were at a time, at an index, or at its end. It
 * only reads from the store.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { invariant } from "../../protocol/frozen/invariant.ts";
import { decodeConfiguration } from "../../raft/configuration.ts";
import { downloadSnapshot, LogDownload, type DownloadOptions, type Point } from "../backup/download.ts";
import { BackupError } from "../backup/errors.ts";
import { Replay, saveArchive } from "./replay.ts";
import { incomingName, LevelIncoming } from "../snapshots/incoming.ts";
import { LevelStore } from "../store/level-store.ts";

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
/** A restore begins again if the retention of the backup has overtaken it. */
const attemptsMax = 3;

/** @throws BackupError, which offers the last time that can be reached; StoreError; errors of the file system */
export async function restoreToPoint(options: PointInTimeOptions): Promise<Restored> {
  const { folder, workDir, onDamage } = options;
  for (let attempt = 1; ; attempt++) {
    const snapshots = await folder.snapshots();
    let damage: string[] = [];
    try {
      return await restoreFrom({ ...options, snapshots, onDamage: (message) => damage.push(message) });
    } catch (error) {
      if (!(error instanceof BackupError) || attempt === attemptsMax) throw error;
      // A running cluster deletes its expired snapshots, and then the log behind them.
      const [oldest] = await folder.snapshots();
      if (oldest === undefined || oldest.index === snapshots[0]?.index) throw error;
      damage = [];
      await rm(join(workDir, incomingName), { recursive: true, force: true });
    } finally {
      damage.forEach((message) => onDamage(message));
    }
  }
}

async function restoreFrom({ workDir, file, ...options }: PointInTimeOptions & DownloadOptions): Promise<Restored> {
  const { clusterId, index, configuration } = await downloadSnapshot(options, new LevelIncoming(workDir));
  const first = decodeConfiguration(configuration);
  const earliest = options.snapshots[0];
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
