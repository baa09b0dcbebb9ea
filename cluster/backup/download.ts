/**
 * Reads a backup for a restore: the last snapshot before the wanted point, and the log from there to that point.
 *
 * A restore never crosses a gap, and it compares the records with the hashes that the cluster had. If it cannot reach
 * the wanted point, its error offers the last point that it can reach.
 */
import type { Entry, Index } from "../../raft/types.ts";
import { stampOf } from "../codec.ts";
import type { StateMark } from "../links.ts";
import { ArchiveError, type ArchiveHeader, type ArchivePart } from "../snapshots/archive-format.ts";
import { readArchive } from "../snapshots/archive.ts";
import type { Incoming } from "../snapshots/incoming.ts";
import { ahead } from "./ahead.ts";
import { BackupError, DamageError } from "./errors.ts";
import type { BackupFolder, LogContent } from "./folder.ts";
import { logPrefix, snapshotName, type LogRange, type SnapshotId } from "./names.ts";

/** A position in the log. */
export interface Point {
  readonly index: Index;
  /** Log time, unix ms. */
  readonly timeMs: number;
}

export interface DownloadOptions {
  readonly folder: BackupFolder;
  /** The snapshots in the folder, the oldest first. */
  readonly snapshots: readonly SnapshotId[];
  /**
   * The restore stops at the index or the time, whichever it reaches first. If both are `Infinity`, it stops at the
   * end.
   */
  readonly until: Point;
  /** Called if an object is missing or damaged, and other objects replace it. */
  readonly onDamage: (message: string) => void;
}

/** The records to which the log is applied. */
export interface Records {
  /** The last entry that is applied. */
  readonly point: Point;
  apply(entries: readonly Entry[]): Promise<void>;
  stateHash(): Promise<StateMark>;
}

const partsAtOnce = 2;
const objectsAtOnce = 16;

/** Stores the newest usable snapshot that is not behind the wanted point. @throws BackupError, StoreError */
export async function downloadSnapshot(options: DownloadOptions, incoming: Incoming): Promise<ArchiveHeader> {
  const { folder, snapshots, until, onDamage } = options;
  const usable = snapshots.filter(({ index, timeMs }) => index <= until.index && timeMs <= until.timeMs);
  for (const id of usable.toReversed()) {
    try {
      return await receive(folder, id, incoming);
    } catch (error) {
      await incoming.discard();
      if (!(error instanceof DamageError)) throw error;
      if (id === usable[0]) throw new BackupError(`${error.message}, and the backup has no earlier snapshot`);
      onDamage(`${error.message}. The restore begins with an earlier snapshot`);
    }
  }
  const [oldest] = snapshots;
  if (oldest === undefined) throw new BackupError(`${folder.url} has no complete snapshot`);
  const wanted = until.timeMs < Infinity ? isoOf(until) : `index ${until.index}`;
  throw new BackupError(`${folder.url} does not reach back so far: to ${wanted}. It begins at ${pointText(oldest)}`);
}

async function receive(folder: BackupFolder, id: SnapshotId, incoming: Incoming): Promise<ArchiveHeader> {
  let header: ArchiveHeader | undefined;
  await incoming.open("restore");
  try {
    for await (const part of readSnapshot(folder, id)) {
      if (part.kind === "header") header = part.header;
      else if (part.kind === "records") await incoming.add(part.records);
      else if (header !== undefined) await incoming.complete(header, part.trailer);
    }
  } catch (error) {
    throw asDamage(error, folder, id);
  }
  if (header === undefined) throw new DamageError(`${folder.urlOf(snapshotName(id))} is empty`);
  return header;
}

/** @throws BackupError, StoreError */
export async function* readSnapshot(folder: BackupFolder, id: SnapshotId): AsyncGenerator<ArchivePart> {
  const { parts } = await folder.getSnapshot(id);
  const numbers = Array.from({ length: parts }, (_, position) => position + 1);
  try {
    yield* readArchive(ahead(numbers, partsAtOnce, (number) => folder.getPart(id, number)));
  } catch (error) {
    throw asDamage(error, folder, id);
  }
}

function asDamage(error: unknown, folder: BackupFolder, id: SnapshotId): unknown {
  if (!(error instanceof ArchiveError)) return error;
  return new DamageError(`${folder.urlOf(snapshotName(id))} cannot be read: ${error.message}`);
}

/** Applies the log behind a snapshot. */
export class LogDownload {
  readonly #options: DownloadOptions;
  readonly #records: Records;
  /** Up to this point, a hash has shown that the records are those of the cluster. */
  #proven: Point;

  constructor(options: DownloadOptions, records: Records) {
    this.#options = options;
    this.#records = records;
    this.#proven = records.point;
  }

  /** @returns whether the backup has ended before the wanted point @throws BackupError, StoreError */
  async apply(): Promise<boolean> {
    const { folder, snapshots, until, onDamage } = this.#options;
    if (this.#index >= until.index) return false;
    /** The objects that could not be read. Objects that another leader has uploaded may have the same entries. */
    const damaged: (LogRange & { readonly message: string })[] = [];
    let resumesAt = snapshots.findLast(({ index }) => index > this.#index)?.index;
    for await (const object of ahead(folder.logBehind(this.#index), objectsAtOnce, (range) => this.#read(range))) {
      if (object.first > this.#index + 1) {
        resumesAt = object.first - 1;
        break;
      }
      if ("message" in object) damaged.push(object);
      else if (!(await this.#applyObject(object))) return false;
    }
    const lost = damaged.find(({ last }) => last > this.#index);
    const isCut = lost !== undefined || (resumesAt ?? 0) > this.#index;
    if (isCut && this.#records.point.timeMs >= until.timeMs) return false;
    const missing = `${folder.urlOf(logPrefix)} lacks the entries ${this.#index + 1} to ${resumesAt}`;
    if (isCut) throw this.#unreachable(lost?.message ?? missing);
    if (until.index < Infinity) throw new BackupError(`${folder.url} ends at ${pointText(this.#records.point)}`);
    for (const { message } of damaged) onDamage(`${message}. Another object has its entries`);
    return true;
  }

  get #index(): Index {
    return this.#records.point.index;
  }

  async #read(range: LogRange): Promise<LogRange & (LogContent | { readonly message: string })> {
    try {
      return { ...range, ...(await this.#options.folder.getLog(range)) };
    } catch (error) {
      if (error instanceof DamageError) return { ...range, message: error.message };
      throw error;
    }
  }

  /** @returns whether the wanted point may be behind this object */
  async #applyObject({ entries, stateHash }: LogContent): Promise<boolean> {
    const { until } = this.#options;
    const unknown = entries.filter(({ index }) => index > this.#index);
    const end = unknown.findIndex((entry) => entry.index > until.index || (stampOf(entry) ?? 0) > until.timeMs);
    const wanted = end === -1 ? unknown : unknown.slice(0, end);
    const checked = wanted.findIndex(({ index }) => index === stateHash?.index) + 1;
    await this.#records.apply(wanted.slice(0, checked));
    if (checked > 0) await this.#compare(stateHash?.hash);
    await this.#records.apply(wanted.slice(checked));
    return end === -1 && this.#index < until.index;
  }

  async #compare(hash: string | undefined): Promise<void> {
    const { point } = this.#records;
    if ((await this.#records.stateHash()).hash !== hash)
      throw new BackupError(
        `at ${pointText(point)}, the log of ${this.#options.folder.url} gives other records than the cluster had. ` +
          `Two copies of one data directory may have written to it.\n` +
          `The records were right at ${pointText(this.#proven)}. To restore that: --index ${this.#proven.index}`,
      );
    this.#proven = point;
  }

  #unreachable(cause: string): BackupError {
    const { point } = this.#records;
    const last = `The last time before that is ${pointText(point)}. To restore it: --at ${isoOf(point)}`;
    const next = this.#options.snapshots.find(({ index }) => index > point.index);
    const later = next === undefined ? [] : [`The backup continues with a snapshot of ${pointText(next)}`];
    return new BackupError([cause, last, ...later].join("\n"));
  }
}

export function pointText(point: Point): string {
  return `${isoOf(point)} (index ${point.index})`;
}

function isoOf({ timeMs }: Point): string {
  return new Date(timeMs).toISOString();
}
