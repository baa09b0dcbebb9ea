/**
 * Reads a continuous backup for `slct restore --from URL` and `slct backup verify URL`. Neither needs a cluster.
 */
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pointText } from "../../cluster/backup/download.js";
import { findBackup } from "../../cluster/backup/find.js";
import { StorageError } from "../../cluster/disk/storage-error.js";
import { restoreToPoint, type Restored } from "../../cluster/point-in-time.js";
import { inspectArchive, type Inspected } from "../../cluster/snapshots/restore.js";
import { openObjectStore } from "../../objects/open.js";
import { readBackupKeys } from "../backup-keys.js";
import { ConfigError } from "../config.js";
import { variableOf } from "../options.js";
import { exits, noteOf, Stopped, UsageError } from "./errors.js";
import type { Output } from "./output.js";

/** The flags that say which backup, and which moment of it. */
export interface Moment {
  /** Unix ms. */
  readonly at?: number | undefined;
  readonly index?: number | undefined;
  readonly fromCluster?: string | undefined;
  readonly backupKeyFile?: string | undefined;
}

export interface Source extends Moment {
  readonly url: string;
  /** Has the credentials of the store, and perhaps the name of the key file. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** The ID of the cluster that the restore makes. */
  readonly newClusterId?: string;
}

export interface Fetched extends Restored {
  /** The folder of the cluster. */
  readonly url: string;
  /** Objects that were missing or damaged, and that the restore did not need. */
  readonly damage: readonly string[];
}

/** A file may have such a name too. */
export function isStoreUrl(text: string): boolean {
  return /^(file:|s3:|[a-z][a-z0-9]+:\/\/)/i.test(text) && !existsSync(text);
}

/** Writes the records of that moment to `file`, as an ordinary backup. It needs a directory beside the file meanwhile. */
export async function fetchArchive(source: Source, file: string): Promise<Fetched> {
  const { url, env, at = Infinity, index = Infinity, fromCluster } = source;
  const keys = readKeys(source.backupKeyFile ?? (env[variableOf("backupKeyFile")] || undefined));
  const folder = await findBackup({
    store: openObjectStore(url, env),
    keys,
    clusterId: fromCluster,
    signal: source.signal,
  });
  if (folder.clusterId !== undefined && folder.clusterId === source.newClusterId)
    throw new ConfigError([
      `the backup is of cluster ${folder.clusterId}: give the new cluster another SLCT_CLUSTER_ID`,
    ]);
  const damage: string[] = [];
  const onDamage = (message: string) => {
    damage.push(message);
    process.stderr.write(noteOf(`warning: ${message}`));
  };
  const workDir = await temporaryDirectory(`${file}.`);
  try {
    const restored = await restoreToPoint({ folder, until: { index, timeMs: at }, workDir, file, onDamage });
    if (restored.isAtEnd && at < Infinity)
      process.stderr.write(noteOf(`the backup ends before that time, at ${pointText(restored.reached)}`));
    return { ...restored, url: folder.url, damage };
  } catch (error) {
    const isOfDisk = error instanceof StorageError ? error.kind === "io" : "syscall" in (error as Error);
    throw isOfDisk ? withoutRoom(dirname(file), error) : error;
  } finally {
    await rm(workDir, { recursive: true, force: true });
  }
}

/** Gives `use` that moment as an archive in a temporary file, which is removed afterwards. */
export async function withArchive<T>(
  source: Source,
  use: (archive: Inspected, fetched: Fetched) => Promise<T>,
): Promise<T> {
  const dir = await temporaryDirectory(join(tmpdir(), "slct-restore-"));
  try {
    const file = join(dir, "backup.slctarc");
    const fetched = await fetchArchive(source, file);
    return await use(await inspectArchive(file), fetched);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/** Restores into a temporary directory, and says what it got. @returns the exit code */
export function verify(out: Output, source: Source): Promise<number> {
  return withArchive(source, async ({ header, trailer }, { url, reached, earliest, entries, damage }) => {
    const summary = {
      ...{ URL: url, Cluster: header.clusterId, Index: reached.index, At: reached.timeMs },
      ...{ Records: trailer.records, Hash: trailer.hash, Entries: entries, Earliest: earliest.timeMs, Damage: damage },
    };
    const sentence =
      `A restore of ${url} works. It reaches ${pointText(reached)} and has ${trailer.records} records, from a ` +
      `snapshot and ${entries} entries. The oldest snapshot is of ${pointText(earliest)}.`;
    await out.done(summary, url, sentence);
    return damage.length === 0 ? 0 : exits.data;
  });
}

function temporaryDirectory(prefix: string): Promise<string> {
  return mkdtemp(prefix).catch((error: unknown) => {
    throw withoutRoom(dirname(prefix), error);
  });
}

/** The advice of a StorageError is for a node. */
function withoutRoom(dir: string, error: unknown): Stopped {
  const cause = (error instanceof StorageError ? (error.cause ?? error) : error) as Error;
  const advice = "It needs room for twice the records: beside the file of --to, or else in TMPDIR.";
  return new Stopped(exits.failed, `the restore cannot write in ${dir}: ${cause.message}`, advice);
}

function readKeys(file: string | undefined): ReturnType<typeof readBackupKeys> {
  try {
    return readBackupKeys(file);
  } catch (error) {
    throw new UsageError(`--backup-key-file: ${(error as Error).message}`);
  }
}
