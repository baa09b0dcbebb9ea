/**
 * The continuous backup, as the node sees it: whether this node uploads now, its status, and the alarm.
 */
import type { Raft } from "../../raft/raft.ts";
import type { Alarms } from "../health/alarms.ts";
import type { BackupStatus, NodeStatus } from "../links.ts";
import type { Need } from "../snapshots/kept-log.ts";
import { Uploader, type UploaderParts } from "./uploader.ts";

export interface ContinuousBackupParts extends Omit<UploaderParts, "mark" | "term"> {
  readonly raft: Pick<Raft, "leader" | "term">;
  /** The mark of the cluster. Empty until this node has its first records. */
  readonly mark: () => string;
  /** The last status of each other member that responds. */
  readonly others: () => readonly Pick<NodeStatus, "id" | "backup">[];
  readonly alarms: Alarms;
}

/** The alarm begins when an upload is this late. */
const lateMsMax = 30_000;
/** The status that members exchange has limited room for a string. */
const textLengthMax = 1000;

export class ContinuousBackup {
  readonly #parts: ContinuousBackupParts;
  #uploader: Uploader | undefined;
  /** Resolves when the last uploads of this node's earlier times as the uploader have ended. */
  #finishing: Promise<unknown> = Promise.resolve();

  constructor(parts: ContinuousBackupParts) {
    this.#parts = parts;
  }

  /** The part of the log that must not be compacted, because it is not uploaded yet. */
  get needs(): readonly Need[] {
    return this.#uploader === undefined ? [] : [{ index: this.#uploader.uploadedIndex, snapshotBytes: 0 }];
  }

  status(): BackupStatus {
    const { objects, keys } = this.#parts.target;
    const uploader = this.#uploader;
    return {
      url: objects.url.slice(0, textLengthMax),
      isEncrypted: keys.length > 0,
      isUploading: uploader !== undefined,
      index: uploader?.restorableIndex ?? 0,
      lagMs: Math.round(uploader?.lagMs ?? 0),
      problem: uploader?.problem?.text.slice(0, textLengthMax) ?? "",
    };
  }

  tick(): void {
    if (isOnDuty(this.#parts)) this.#uploader ??= this.#begin();
    else this.#end();
    this.#uploader?.tick();
    this.#judge();
  }

  /** Uploads the last entries. Call it when nothing more is applied, and before the log and the store are closed. */
  async close(): Promise<void> {
    // The node may stop before its first tick as the leader.
    this.tick();
    this.#end();
    await this.#finishing;
  }

  #begin(): Uploader | undefined {
    const { raft, target, logger } = this.#parts;
    const mark = this.#parts.mark();
    if (mark === "") return undefined;
    logger.info({ event: "backup.begun" }, `this node uploads the backup to ${target.objects.url}`);
    return new Uploader({ ...this.#parts, mark, term: () => raft.term });
  }

  #end(): void {
    if (this.#uploader === undefined) return;
    this.#finishing = Promise.all([this.#finishing, this.#uploader.finish()]).then(() => undefined);
    this.#uploader = undefined;
  }

  #judge(): void {
    const { alarms, target } = this.#parts;
    const { lagMs = 0, obstacle } = this.#uploader ?? {};
    // With a long interval, an entry is not late while it waits for the next upload.
    const isLate = lagMs >= Math.max(lateMsMax, 2 * target.intervalMs);
    if (!isLate && obstacle?.isLasting !== true) return alarms.clear("backup_behind");
    const why = obstacle?.text.slice(0, textLengthMax) ?? "waits for a slow upload";
    alarms.raise("backup_behind", `the backup ${isLate ? `is ${Math.round(lagMs / 1000)} s behind, and ` : ""}${why}`);
  }
}

/**
 * The leader uploads. If it cannot, as without the keys of the backup, the first member that can does.
 */
function isOnDuty({ self, raft: { leader }, others }: ContinuousBackupParts): boolean {
  if (leader === self) return true;
  const members = others();
  const isLeaderWithout = members.some(({ id, backup }) => id === leader && backup === undefined);
  return isLeaderWithout && !members.some(({ id, backup }) => backup !== undefined && id < self);
}
