/**
 * Uploads the applied entries of the log, behind those that the backup has.
 *
 * Committed entries are equal on all members. So a new leader continues behind the last object, two nodes that upload
 * at once do no harm, and no lock is needed.
 */
import type { Entry, Index } from "../../raft/types.ts";
import { stampOf } from "../codec.ts";
import type { StateMark } from "../links.ts";
import type { LogStore, Store } from "../storage.ts";
import { BackupError, DamageError } from "./errors.ts";
import type { BackupFolder } from "./folder.ts";
import { objectEntriesMax, type LogRange } from "./names.ts";

export interface LogUploadParts {
  readonly folder: BackupFolder;
  readonly log: Pick<LogStore, "firstIndex" | "lastIndex" | "entries">;
  readonly store: Pick<Store, "appliedIndex">;
  /** The newest hash of this node's records. A restore compares its own with it. */
  readonly stateHash: () => StateMark | undefined;
  /** The clock that stamps the entries. */
  readonly stampMs: () => number;
  /**
   * Called before the first upload.
   * @param isNew whether the folder has no backup yet
   * @throws if this node must not write
   */
  readonly admit: (isNew: boolean) => Promise<void>;
  /** Called before these entries are uploaded. The upload waits for the promise. */
  readonly prepare: (entries: readonly Entry[]) => Promise<void>;
  readonly onUploaded: (bytes: number) => void;
  /** The entries up to `index` will not be uploaded, so the backup needs a snapshot of this index or a later one. */
  readonly onGap: (index: Index, sinceMs: number) => void;
}

/** The entries of an object have at most so many bytes. A larger entry is an object of its own. */
const objectBytesMax = 8 * 1024 * 1024;
/**
 * A store lists objects only in ascending order. So the search for the last object begins near the end of the log, and
 * goes back by this factor.
 */
const searchFactor = 16;

export class LogUpload {
  readonly #parts: LogUploadParts;
  #index: Index | undefined;
  #pendingSinceMs: number | undefined;

  constructor(parts: LogUploadParts) {
    this.#parts = parts;
  }

  /** The next upload begins behind this index. Undefined until the end of the backup is known. */
  get index(): Index | undefined {
    return this.#index;
  }

  /** The stamp of the oldest entry that is not uploaded. */
  get pendingSinceMs(): number | undefined {
    return this.#pendingSinceMs;
  }

  /** Called with every tick. */
  observe(): void {
    const { store, stampMs } = this.#parts;
    if (this.#index === undefined || store.appliedIndex > this.#index) this.#pendingSinceMs ??= stampMs();
  }

  /** Uploads all that is applied now. @throws StoreError, BackupError */
  async upload(): Promise<void> {
    const { store, stampMs } = this.#parts;
    this.#index ??= await this.#findEnd();
    const last = store.appliedIndex;
    const begunMs = stampMs();
    while (this.#index < last) this.#index = await this.#uploadBehind(this.#index, last);
    this.#pendingSinceMs = store.appliedIndex > this.#index ? begunMs : undefined;
  }

  /** @returns the index that was reached */
  async #uploadBehind(index: Index, lastMax: Index): Promise<Index> {
    const { folder, log, stampMs, onUploaded, onGap } = this.#parts;
    const first = index + 1;
    if (first < log.firstIndex()) {
      onGap(lastMax, this.#pendingSinceMs ?? stampMs());
      return lastMax;
    }
    const entries = log.entries(first, Math.min(lastMax, index + objectEntriesMax) + 1, objectBytesMax);
    const last = index + entries.length;
    this.#pendingSinceMs = firstStampOf(entries) ?? this.#pendingSinceMs;
    await this.#parts.prepare(entries);
    const newest = this.#parts.stateHash();
    const stateHash = newest !== undefined && newest.index >= first && newest.index <= last ? newest : undefined;
    onUploaded(await folder.putLog({ first, last }, { entries, stateHash }));
    return last;
  }

  /**
   * The index behind which this node continues.
   * @throws BackupError when the objects belong to another cluster, or need a key that this node lacks
   */
  async #findEnd(): Promise<Index> {
    const { folder, log, store } = this.#parts;
    const [snapshots, object] = await Promise.all([folder.snapshots(), this.#findLastObject()]);
    const snapshot = snapshots.at(-1);
    if (snapshot !== undefined) await folder.getSnapshot(snapshot).catch(ignoreDamage);
    const content = object && (await folder.getLog(object).catch(ignoreDamage));
    const end = Math.max(object?.last ?? 0, snapshot?.index ?? 0);
    const lastEntry = content?.entries.at(-1);
    if (end > log.lastIndex() || (lastEntry !== undefined && this.#differsFrom(lastEntry)))
      throw new BackupError(
        `${folder.url} has entries that this node lacks, up to index ${end}. Is the data directory an old copy, or ` +
          `does a copy of it run elsewhere? Restore the backup, or give this cluster another backup-to, with slct config set or in embed`,
      );
    await this.#parts.admit(end === 0);
    // The entries of a damaged object are uploaded again.
    const logEnd = object && (content === undefined ? object.first - 1 : object.last);
    const known = [logEnd, snapshot?.index].filter((index) => index !== undefined);
    return known.find((index) => index + 1 >= log.firstIndex()) ?? known[0] ?? store.appliedIndex;
  }

  async #findLastObject(): Promise<LogRange | undefined> {
    const { folder, store } = this.#parts;
    for (let back = searchFactor ** 2; ; back *= searchFactor) {
      const first = store.appliedIndex - back;
      let last: LogRange | undefined;
      for await (const object of folder.logFrom(first)) if (object.last >= (last?.last ?? 0)) last = object;
      if (last !== undefined || first <= 0) return last;
    }
  }

  /** An entry that this node has compacted cannot be compared. */
  #differsFrom({ index, term, data }: Entry): boolean {
    const { log } = this.#parts;
    if (index < log.firstIndex()) return false;
    const [own] = log.entries(index, index + 1, 0);
    return own?.term !== term || Buffer.compare(own.data, data) !== 0;
  }
}

function firstStampOf(entries: readonly Entry[]): number | undefined {
  const stamped = entries.find((entry) => stampOf(entry) !== undefined);
  return stamped && stampOf(stamped);
}

function ignoreDamage(error: unknown): undefined {
  if (error instanceof DamageError) return undefined;
  throw error;
}
