/**
 * The work of the node that makes the backup, from the moment it takes this duty until it gives it up: jobs that
 * upload the log, upload and check snapshots, and delete what has expired. No request ever waits for them.
 */
import type { Logger } from "pino";
import type { ObjectStore } from "../object-store/store.ts";
import type { Entry, Index, NodeId } from "../../raft/types.ts";
import type { Time } from "../environment.ts";
import { Admission, type AdmissionParts } from "./first-write.ts";
import { BackupFolder } from "./folder.ts";
import { Job, type Problem } from "./job.ts";
import { LogUpload, type LogUploadParts } from "./log-upload.ts";
import { Presence, type Addressee } from "./presence.ts";
import { deleteExpired } from "./retention.ts";
import type { BackupKey } from "./seal.ts";
import { SnapshotUpload, type SnapshotUploadParts } from "./snapshot-upload.ts";

/** Where a cluster backs up to, and how. */
export interface BackupTarget {
  readonly objects: ObjectStore;
  /** The first one encrypts. Empty: objects are not encrypted. */
  readonly keys: readonly BackupKey[];
  readonly intervalMs: number;
  /** A restore reaches every moment that is at most so long ago. */
  readonly keepMs: number;
}

/** Copies the large values into the backup (../values/backup-upload.ts). */
export interface ValuesUpload {
  /** Undefined if the backup has the values of all uploaded entries. */
  readonly gap: ValuesGap | undefined;
  /** Whether `upload` has work to do. */
  readonly isDue: boolean;
  /** Copies the values that these entries name, or leaves them to `upload`. It never rejects. */
  uploadFor(entries: readonly Entry[]): Promise<void>;
  /** Copies all values that the backup lacks. @throws StoreError, BackupError */
  upload(): Promise<void>;
  /** Lets `upload` compare all records with the backup. */
  searchAgain(): void;
}

export interface ValuesGap {
  /** A restore up to this index has all its values. */
  readonly index: Index;
  /** Undefined as long as no value is known to be missing. */
  readonly sinceMs: number | undefined;
}

export interface UploaderParts
  extends
    Pick<AdmissionParts, "place" | "isRestored">,
    Pick<LogUploadParts, "log" | "stateHash" | "stampMs">,
    Pick<SnapshotUploadParts, "store" | "header" | "term"> {
  readonly target: BackupTarget;
  /** Absent: the node has no store for large values. */
  readonly values?: ((folder: BackupFolder, signal: AbortSignal) => ValuesUpload) | undefined;
  readonly self: NodeId;
  readonly clusterId: string;
  readonly mark: string;
  readonly time: Time;
  readonly logger: Pick<Logger, "info" | "warn">;
}

const hourMs = 3_600_000;
/**
 * A snapshot is replaced at this age. A shorter retention time applies instead, because only a new snapshot lets old
 * objects go.
 */
const snapshotAgeMsMax = 24 * hourMs;
/**
 * How often the snapshot, the log and the large values are looked for, because a rule of the bucket may have deleted
 * them, and how often expired objects are deleted. With a short retention time, all but the search happen more often.
 */
const upkeepMsMax = hourMs;
/** How often a busy cluster checks that its last snapshot is still there. */
const checkMs = 10_000;
const logRetryMsMax = 2000;
const upkeepRetryMsMax = 300_000;
/** A node that stops or no longer leads has this long for its last uploads. */
const finishMsMax = 2000;

/** How old the oldest restorable moment can be: the backup also keeps the last snapshot before its retention time. */
export function reachMsOf(keepMs: number): number {
  return keepMs + snapshotAgeMsOf(keepMs);
}

function snapshotAgeMsOf(keepMs: number): number {
  return Math.min(snapshotAgeMsMax, keepMs);
}

export class Uploader {
  readonly #parts: UploaderParts;
  readonly #stop = new AbortController();
  readonly #log: LogUpload;
  readonly #snapshots: SnapshotUpload;
  readonly #jobs: Readonly<Record<"log" | "values" | "snapshots" | "check" | "search" | "retention", Job>>;
  readonly #values: ValuesUpload | undefined;
  readonly #presence: Presence;

  constructor(parts: UploaderParts) {
    const { target, clusterId, mark, stampMs, time, logger } = parts;
    const { signal } = this.#stop;
    const folder = new BackupFolder({
      store: target.objects,
      prefix: `${clusterId}/`,
      keys: target.keys,
      mark,
      signal,
    });
    const ageMsMax = snapshotAgeMsOf(target.keepMs);
    const values = parts.values?.(folder, signal);
    const onSnapshot = () => values?.searchAgain();
    const snapshots = new SnapshotUpload({ ...parts, folder, ageMsMax, onSnapshot, signal });
    const admission = new Admission({ ...parts, folder, signal });
    const log = new LogUpload({
      ...parts,
      folder,
      admit: (isNew) => admission.admit(isNew),
      prepare: async (entries) => values?.uploadFor(entries),
      onUploaded: (bytes) => snapshots.onUploaded(bytes),
      onGap: (index, sinceMs) => snapshots.onGap(index, sinceMs),
    });
    const shared = { name: "backup", time, logger, signal } as const;
    const often = { ...shared, intervalMs: target.intervalMs, retryMsMax: logRetryMsMax };
    const seldom = { ...shared, intervalMs: Math.min(upkeepMsMax, target.keepMs / 2), retryMsMax: upkeepRetryMsMax };
    this.#parts = parts;
    this.#log = log;
    this.#snapshots = snapshots;
    this.#values = values;
    this.#presence = new Presence(folder.mailbox, (to) => this.#isAsked(to), time);
    this.#jobs = {
      log: new Job({ ...often, what: "upload the log", run: () => log.upload() }),
      values: new Job({ ...often, what: "copy large values", run: async () => values?.upload() }),
      snapshots: new Job({ ...seldom, what: "upload a snapshot", run: () => snapshots.upload(log.index ?? 0) }),
      check: new Job({
        ...often,
        intervalMs: checkMs,
        what: "check its last snapshot",
        run: () => snapshots.checkBase(log.index ?? 0),
      }),
      search: new Job({
        ...seldom,
        intervalMs: upkeepMsMax,
        what: "look for its large values",
        run: () => Promise.resolve(values?.searchAgain()),
      }),
      retention: new Job({
        ...seldom,
        what: "delete expired objects",
        run: () => deleteExpired(folder, stampMs() - target.keepMs),
      }),
    };
  }

  /** The log behind this index is still to be uploaded. */
  get uploadedIndex(): Index {
    return this.#log.index ?? 0;
  }

  /** The last entry that a restore reaches. 0 if it is not known, or the backup waits for a snapshot. */
  get restorableIndex(): Index {
    return this.#snapshots.isWhole ? Math.min(this.uploadedIndex, this.#values?.gap?.index ?? Infinity) : 0;
  }

  /** The age of the oldest entry that a restore would lack. */
  get lagMs(): number {
    const nowMs = this.#parts.stampMs();
    const lacks = [this.#log.pendingSinceMs, this.#snapshots.gapSinceMs, this.#values?.gap?.sinceMs];
    return nowMs - Math.min(nowMs, ...lacks.map((sinceMs) => sinceMs ?? nowMs));
  }

  /** What keeps new entries out of the backup. */
  get obstacle(): Problem | undefined {
    const { log, values, snapshots } = this.#jobs;
    const ofValues = this.#values?.gap && values.problem;
    return log.problem ?? (this.#snapshots.isWhole ? ofValues : snapshots.problem);
  }

  get problem(): Problem | undefined {
    const { log, values, snapshots, retention } = this.#jobs;
    return log.problem ?? snapshots.problem ?? values.problem ?? retention.problem;
  }

  tick(): void {
    const { log, values, snapshots, check, search, retention } = this.#jobs;
    this.#log.observe();
    log.tick();
    this.#presence.tick();
    if (!this.#ownsFolder) return;
    search.tick();
    if (this.#values?.isDue) values.tick(true);
    check.tick();
    snapshots.tick(this.#snapshots.reason !== undefined);
    if (this.#snapshots.isWhole) retention.tick();
  }

  /** Uploads the rest, as far as {@link finishMsMax} allows. It never rejects. */
  async finish(): Promise<void> {
    const { time, logger } = this.#parts;
    const { log, values, snapshots, check, retention } = this.#jobs;
    const cancel = time.after(finishMsMax, () => this.#stop.abort());
    this.#log.observe();
    await log.runNow();
    if (!this.#snapshots.isWhole) await snapshots.idle;
    if (!this.#snapshots.isWhole && this.#ownsFolder) await snapshots.runNow();
    if (this.#values?.gap && this.#ownsFolder) await values.runNow();
    cancel();
    this.#stop.abort();
    await Promise.all([values.idle, snapshots.idle, check.idle, retention.idle, this.#presence.idle]);
    if (this.#log.pendingSinceMs !== undefined || !this.#snapshots.isWhole || this.#values?.gap?.sinceMs !== undefined)
      logger.warn({ event: "backup.unfinished" }, "this node ends its uploads, and the backup lacks the last entries");
  }

  /**
   * Whether a question is for this node. A question for one node comes from a copy of its directory, so only the
   * directory that has the claim responds.
   */
  #isAsked({ mark = this.#parts.mark, node }: Addressee): boolean {
    if (mark !== this.#parts.mark) return false;
    return node === undefined || (node === this.#parts.self && this.#log.index !== undefined);
  }

  /** Whether the upload of the log has found no other cluster in the folder, and the store responds. */
  get #ownsFolder(): boolean {
    return this.#log.index !== undefined && this.#jobs.log.problem === undefined;
  }
}
