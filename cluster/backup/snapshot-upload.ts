/**
 * Keeps a recent snapshot in the backup, from which the uploaded log leads to the present without a gap.
 *
 * The decision depends on what the store has, not on what this node remembers. So a node also repairs what an earlier
 * leader left unfinished, or what somebody has deleted.
 */
import type { Logger } from "pino";
import type { Index, Term } from "../../raft/types.ts";
import type { Time } from "../environment.ts";
import type { ArchiveHeader } from "../snapshots/archive-format.ts";
import { writeArchive } from "../snapshots/archive.ts";
import type { ReadView, Store } from "../storage.ts";
import { restFor } from "../store/range.ts";
import { DamageError } from "./errors.ts";
import type { BackupFolder, SnapshotContent } from "./folder.ts";
import { parseSnapshotName, partsPrefix, snapshotName, type SnapshotId } from "./names.ts";
import { deleteAll } from "./retention.ts";

export interface SnapshotUploadParts {
  readonly folder: BackupFolder;
  readonly store: Pick<Store, "appliedIndex" | "readView">;
  readonly header: (view: ReadView) => Omit<ArchiveHeader, "index" | "term">;
  readonly term: () => Term;
  readonly onSnapshot: () => void;
  /** A snapshot is replaced when it is this old, unless nothing has changed. */
  readonly ageMsMax: number;
  /** The clock that stamps the entries. */
  readonly stampMs: () => number;
  readonly time: Pick<Time, "nowMs">;
  readonly logger: Pick<Logger, "info" | "warn">;
  readonly signal: AbortSignal;
}

/** The snapshot that a restore would begin with. */
interface Base extends SnapshotId, SnapshotContent {
  readonly keyId?: string | undefined;
}

/** A restore does not reach the present until there is a snapshot of at least `index`. */
interface Gap {
  readonly index: Index;
  /** The stamp of the first entry that a restore does not reach, as far as it is known. */
  readonly sinceMs: number;
}

const partBytes = 16 * 1024 * 1024;
/** A restore applies this much log quickly, so a smaller log is no reason for a snapshot. */
const logBytesMin = 16 * 1024 * 1024;
/** The part of the time in which a snapshot reads records. */
const readShare = 0.5;

export class SnapshotUpload {
  readonly #parts: SnapshotUploadParts;
  #base: Base | undefined;
  #gap: Gap | undefined;
  /** The size of the uploaded log behind the base. */
  #logBytes = 0;
  #checkedIndex: Index | undefined;

  constructor(parts: SnapshotUploadParts) {
    this.#parts = parts;
  }

  /** Whether a restore reaches the end of the uploaded log. */
  get isWhole(): boolean {
    return this.#base !== undefined && this.#gap === undefined;
  }

  get gapSinceMs(): number | undefined {
    return this.#gap?.sinceMs;
  }

  /** Why a snapshot is due. Undefined if none is. */
  get reason(): string | undefined {
    const { folder, store, ageMsMax, stampMs } = this.#parts;
    const base = this.#base;
    if (base === undefined) return "the backup has no usable snapshot";
    if (this.#gap !== undefined) return "the log in the backup has a gap";
    if (base.keyId !== folder.keyId) return "the key has changed";
    if (this.#logBytes > Math.max(base.bytes, logBytesMin)) return "the log has outgrown the last snapshot";
    if (store.appliedIndex > base.index && stampMs() - base.takenMs >= ageMsMax) return "the last snapshot is old";
    return undefined;
  }

  onUploaded(bytes: number): void {
    this.#logBytes += bytes;
  }

  onGap(index: Index, sinceMs: number): void {
    this.#gap = { index: Math.max(index, this.#gap?.index ?? 0), sinceMs: this.#gap?.sinceMs ?? sinceMs };
  }

  /**
   * Notices a backup that was deleted, or whose disk was unmounted, because uploads of the log still succeed then. It
   * makes one request, and none while the log stands still.
   * @throws StoreError, BackupError
   */
  async checkBase(uploadedIndex: Index): Promise<void> {
    const { folder, stampMs, logger } = this.#parts;
    const base = this.#base;
    if (base === undefined || uploadedIndex === this.#checkedIndex) return;
    const found = await this.#readBase(base, base.parts);
    this.#checkedIndex = uploadedIndex;
    if (found !== undefined || base !== this.#base) return;
    const text = `the last snapshot has vanished from ${folder.url}. Was it deleted, or its disk unmounted?`;
    logger.warn({ event: "backup.vanished" }, text);
    this.#base = undefined;
    this.onGap(uploadedIndex, stampMs());
  }

  /**
   * Reads what the store has, and uploads a snapshot if one is due.
   * @param uploadedIndex the end of the uploaded log
   * @throws StoreError, BackupError
   */
  async upload(uploadedIndex: Index): Promise<void> {
    const { folder, stampMs, logger, time } = this.#parts;
    const snapshots = await folder.snapshots();
    const newest = snapshots.at(-1);
    const { unfinished, partsOfNewest } = await this.#listParts(snapshots);
    const base = newest && (await this.#readBase(newest, partsOfNewest));
    const reached = base === undefined ? -1 : await this.#followLog(base.index);
    this.#base = base;
    if (reached < uploadedIndex) this.onGap(uploadedIndex, stampMs());
    else if (reached >= (this.#gap?.index ?? 0)) this.#gap = undefined;
    const { reason } = this;
    if (reason === undefined) return;
    // A node that may not delete still makes its backup. The retention reports that problem.
    await deleteAll(folder, unfinished).catch(() => undefined);
    const begunMs = time.nowMs();
    const { index, bytes } = await this.#uploadView();
    this.#parts.onSnapshot();
    const tookMs = Math.round(time.nowMs() - begunMs);
    logger.info({ event: "backup.snapshot", index, bytes, tookMs }, `uploaded a snapshot, because ${reason}`);
  }

  async #listParts(snapshots: readonly SnapshotId[]) {
    const complete = snapshots.map(snapshotName);
    const known = new Set(complete);
    const unfinished: string[] = [];
    let partsOfNewest = 0;
    for await (const { name } of this.#parts.folder.list(partsPrefix)) {
      const id = parseSnapshotName(name);
      if (id === undefined) continue;
      if (!known.has(snapshotName(id))) unfinished.push(name);
      else if (snapshotName(id) === complete.at(-1)) partsOfNewest++;
    }
    return { unfinished, partsOfNewest };
  }

  /** Undefined if the snapshot is damaged, or lacks a part. */
  async #readBase(id: SnapshotId, partsFound: number): Promise<Base | undefined> {
    try {
      const content = await this.#parts.folder.getSnapshot(id);
      return partsFound < content.parts ? undefined : { ...id, ...content };
    } catch (error) {
      if (error instanceof DamageError) return undefined;
      throw error;
    }
  }

  /** @returns the last index that the log reaches from `index` without a gap */
  async #followLog(index: Index): Promise<Index> {
    let reached = index;
    let bytes = 0;
    for await (const object of this.#parts.folder.logBehind(index)) {
      if (object.first > reached + 1) break;
      reached = Math.max(reached, object.last);
      bytes += object.bytes;
    }
    this.#logBytes = bytes;
    return reached;
  }

  async #uploadView(): Promise<Base> {
    const { folder, store, term, stampMs } = this.#parts;
    const logBytesBefore = this.#logBytes;
    const takenMs = stampMs();
    const view = await store.readView();
    try {
      const header = this.#parts.header(view);
      const id = { index: view.index, term: term(), timeMs: Math.floor(header.nowMs) };
      let parts = 0;
      let bytes = 0;
      for await (const part of this.#cut(writeArchive(view, header))) bytes += await folder.putPart(id, ++parts, part);
      await folder.putSnapshot(id, { parts, bytes, takenMs });
      if (id.index >= (this.#gap?.index ?? 0)) this.#gap = undefined;
      this.#logBytes -= logBytesBefore;
      this.#base = { ...id, parts, bytes, takenMs, keyId: folder.keyId };
      return this.#base;
    } finally {
      await view.close();
    }
  }

  /** Joins the pieces of an archive to parts, and rests between them, so that requests keep most of the processor. */
  async *#cut(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const { time, signal } = this.#parts;
    let part = Buffer.allocUnsafe(partBytes);
    let filled = 0;
    let begunMs = time.nowMs();
    for await (const piece of pieces) {
      signal.throwIfAborted();
      for (let at = 0; at < piece.length;) {
        const copied = piece.copy(part, filled, at);
        at += copied;
        filled += copied;
        if (filled < partBytes) continue;
        await restFor(time.nowMs() - begunMs, { share: readShare, signal });
        yield part;
        part = Buffer.allocUnsafe(partBytes);
        filled = 0;
        begunMs = time.nowMs();
      }
    }
    if (filled > 0) yield part.subarray(0, filled);
  }
}
