/**
 * Reads a continuous backup for `slct restore --from URL` and `slct backup verify URL`. Neither needs a cluster.
 */
import { existsSync } from "node:fs";
import { mkdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readContents, type Contents } from "../../../cluster/restore/contents.ts";
import { pointText } from "../../../cluster/backup/download.ts";
import { findBackup, type Search } from "../../../cluster/backup/find.ts";
import type { BackupFolder } from "../../../cluster/backup/folder.ts";
import { withScratch } from "../../../cluster/disk/scratch.ts";
import { StorageError } from "../../../cluster/disk/storage-error.ts";
import { restoreToPoint, type Restored } from "../../../cluster/restore/point-in-time.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { readBackupKeys } from "../../node/backup-keys.ts";
import { ConfigError } from "../../node/config/config.ts";
import { variableOf } from "../../node/config/options.ts";
import { checkValues, lacksOut, lacksText, sourceOfStores, sourcesOfFolder, type Places } from "./values.ts";
import { exits, noteOf, Stopped, UsageError } from "../errors.ts";
import type { Output } from "../output/output.ts";

/** The flags that say which backup, and which moment of it. */
export interface Moment {
  /** The moment to restore, in unix ms. */
  readonly at?: number | undefined;
  readonly index?: number | undefined;
  readonly fromCluster?: string | undefined;
  readonly backupKeyFile?: string | undefined;
}

export interface Source extends Moment {
  readonly url: string;
  /** A store with the large values that the backup lacks. */
  readonly valuesTo?: string | undefined;
  /** The environment, which has the credentials of the store and perhaps the name of the key file. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly signal: AbortSignal;
  /** The ID of the cluster that the restore makes. */
  readonly newClusterId?: string;
}

export interface Fetched extends Restored {
  readonly folder: BackupFolder;
  /** Objects that were missing or damaged, and that the restore did not need. */
  readonly damage: readonly string[];
}

export const lackAdvice = "These runs cannot continue or be read. If a store has the values, name it: --values-to URL";

/** Whether the text is the URL of a store. A file can have a name that looks like one. */
export function isStoreUrl(text: string): boolean {
  return /^(file:|s3:|[a-z][a-z0-9]+:\/\/)/i.test(text) && !existsSync(text);
}

export function searchOf({ url, env, backupKeyFile, fromCluster, signal }: Source): Search {
  const keys = readKeys(backupKeyFile ?? (env[variableOf("backupKeyFile")] || undefined));
  return { store: openObjectStore(url, env), keys, clusterId: fromCluster, signal };
}

/** Where the large values of a backup may be, if it lacks them. */
export function outsideOf({ valuesTo, env }: Source, contents: Contents): Places["outside"] {
  return sourceOfStores([valuesTo, env[variableOf("valuesTo")]], contents, env);
}

export function placesOf(source: Source, { folder }: Fetched, contents: Contents): Places {
  return { inside: sourcesOfFolder(folder, contents), outside: outsideOf(source, contents), signal: source.signal };
}

/**
 * Writes the records of the chosen moment to `file`, as an ordinary backup. Meanwhile it uses a temporary directory
 * next to the file.
 */
export async function fetchArchive(source: Source, file: string): Promise<Fetched> {
  const { at = Infinity, index = Infinity } = source;
  const folder = await findBackup(searchOf(source));
  if (folder.clusterId !== undefined && folder.clusterId === source.newClusterId)
    throw new ConfigError([
      `the backup is of cluster ${folder.clusterId}: give the new cluster another SLCT_CLUSTER_ID`,
    ]);
  const damage: string[] = [];
  const onDamage = (message: string) => {
    damage.push(message);
    process.stderr.write(noteOf(`warning: ${message}`));
  };
  const workDir = `${file}.records`;
  try {
    await mkdir(workDir);
    const restored = await restoreToPoint({ folder, until: { index, timeMs: at }, workDir, file, onDamage });
    if (restored.isAtEnd && at < Infinity)
      process.stderr.write(noteOf(`the backup ends before that time, at ${pointText(restored.reached)}`));
    return { ...restored, folder, damage };
  } catch (error) {
    const isOfDisk = error instanceof StorageError ? error.kind === "io" : "syscall" in (error as Error);
    throw isOfDisk ? withoutRoom(dirname(dirname(file)), error) : error;
  } finally {
    await rm(workDir, { recursive: true, force: true });
  }
}

/** Gives `use` the records of the chosen moment as an archive in a temporary file, which is removed afterwards. */
export function withArchive<T>(source: Source, use: (contents: Contents, fetched: Fetched) => Promise<T>): Promise<T> {
  return withScratch(tmpdir(), async (dir) => {
    const file = join(dir, "backup.slctarc");
    const fetched = await fetchArchive(source, file);
    return use(await readContents(file), fetched);
  }).catch((error: unknown) => {
    throw (error as NodeJS.ErrnoException).syscall === "mkdtemp" ? withoutRoom(tmpdir(), error) : error;
  });
}

/** Restores into a temporary directory, reads all large values, and says what it got. @returns the exit code */
export function verify(out: Output, source: Source): Promise<number> {
  return withArchive(source, async (contents, fetched) => {
    const { header, trailer } = contents;
    const { folder, reached, earliest, entries, damage } = fetched;
    // The backup is for the loss of the store of values too, so a value that only that store has counts as missing.
    const values = await checkValues(contents, { inside: sourcesOfFolder(folder, contents), signal: source.signal });
    const MissingValues = lacksOut(values);
    const summary = {
      URL: folder.url,
      Cluster: header.clusterId,
      Index: reached.index,
      At: reached.timeMs,
      Records: trailer.records,
      Hash: trailer.hash,
      Entries: entries,
      Earliest: earliest.timeMs,
      Damage: damage,
      Values: values.found,
      MissingValues,
    };
    const verdict = MissingValues.length === 0 ? "works" : `lacks ${countText(MissingValues.length, "large value")}`;
    const sentence =
      `A restore of ${folder.url} ${verdict}. It reaches ${pointText(reached)} and has ${trailer.records} records, ` +
      `from a snapshot and ${entries} entries. The oldest snapshot is of ${pointText(earliest)}.` +
      (values.found === 0 ? "" : ` It has ${countText(values.found, "large value")}.`);
    await out.done(summary, folder.url, sentence);
    const repair =
      "If the cluster still has a missing value, its leader copies it with the next snapshot, or after a restart";
    out.warn(lacksText(values, repair));
    return damage.length === 0 && MissingValues.length === 0 ? 0 : exits.data;
  });
}

export function outsideText(count: number): string {
  if (count === 0) return "";
  return noteOf(
    `warning: the backup does not contain ${countText(count, "large value")}, so it needs the store of --values-to`,
  );
}

/** Rewords the error of a full disk, because the advice in a StorageError is meant for a node. */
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
