/**
 * When a node sweeps the large values: daily while it leads, and when an admin asks. It runs one sweep at a time.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import type { Logger } from "pino";
import { SlctError } from "../../protocol/errors.js";
import type { SweepOut } from "../../protocol/large-values.js";
import { Job } from "../backup/job.js";
import type { Time } from "../environment.js";
import type { BackupStatus } from "../links.js";
import type { Store } from "../storage.js";
import { ValuesFolder } from "./folder.js";
import type { Owner } from "./names.js";
import { namedIn } from "./scan.js";
import { isSetBack, sweep, type Rule, type Scanned } from "./sweep.js";
import { refuseForStore, type ValuesTarget } from "./value-store.js";

export interface SweeperParts {
  readonly target: ValuesTarget;
  readonly owner: () => Owner;
  readonly store: Pick<Store, "appliedIndex" | "readView">;
  /** This node leads, and has applied what is committed. */
  readonly isOnDuty: () => boolean;
  /** Resolves when this node has applied all that was committed before the call. */
  readonly fresh: () => Promise<void>;
  /** Of all members that have a continuous backup. */
  readonly backups: () => readonly BackupStatus[];
  /** How far back a restore can reach. Undefined if this node has no continuous backup. */
  readonly backupReachMs: number | undefined;
  /** The clock that stamps the entries. */
  readonly stampMs: () => number;
  readonly time: Pick<Time, "nowMs">;
  readonly logger: Pick<Logger, "info" | "warn">;
}

const sweepMs = 86_400_000;
/** How often the leader looks whether a sweep is due. */
const lookMs = 3_600_000;
/** A new leader begins its backup at the same time. So the daily sweep waits a moment for that. */
const backupWait = { pauseMs: 250, pausesMax: 240 } as const;
/** Sweeps that run or wait for their turn. */
const sweepsMax = 4;

export class Sweeper {
  readonly #parts: SweeperParts;
  readonly #stop = new AbortController();
  readonly #job: Job;
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;
  /**
   * Only the first value comes from a note. If a copy of this cluster runs elsewhere and writes the same note, both must
   * sweep, because each takes the values that it needs off the note.
   */
  #sweptMs: number | undefined;

  constructor(parts: SweeperParts) {
    const { time, logger } = parts;
    const { signal } = this.#stop;
    setMaxListeners(0, signal);
    this.#parts = parts;
    this.#job = new Job({
      ...{ name: "sweep", what: "delete unneeded large values", intervalMs: lookMs, retryMsMax: lookMs },
      ...{ time, logger, signal },
      run: () => this.#sweepIfDue().catch(refuseForStore),
    });
  }

  tick(): void {
    if (this.#parts.isOnDuty()) this.#job.tick();
  }

  /** Sweeps behind those that were asked for earlier. @throws SlctError `no_store`, `overloaded`, `no_leader` */
  async sweep(isDryRun: boolean): Promise<SweepOut> {
    if (this.#queued >= sweepsMax)
      throw new SlctError("overloaded", `${sweepsMax} sweeps run or wait on this node. Its log says when one ends.`);
    this.#queued++;
    const done = this.#queue.then(() => this.#sweepNow(isDryRun)).finally(() => this.#queued--);
    this.#queue = done.catch(() => undefined);
    return done.catch(refuseForStore);
  }

  /** Breaks off all sweeps. Await it before the store is closed. */
  async close(): Promise<void> {
    this.#stop.abort(new SlctError("no_leader", "This node stops, and has broken off the sweep."));
    await Promise.all([this.#job.idle, this.#queue]);
  }

  async #sweepIfDue(): Promise<void> {
    const { store, stampMs } = this.#parts;
    const notes = await Promise.all(this.#folders().map((folder) => folder.readNote()));
    this.#sweptMs ??= Math.max(0, ...notes.map((note) => note?.sweptMs ?? 0));
    const isRecent = Math.abs(stampMs() - this.#sweptMs) < sweepMs;
    if (isRecent && !notes.some((note) => isSetBack(note, { index: store.appliedIndex }))) return;
    for (let pauses = 0; pauses < backupWait.pausesMax && this.#rule().obstacle !== undefined; pauses++)
      await pause(backupWait.pauseMs, undefined, { ref: false, signal: this.#stop.signal });
    await this.sweep(false);
  }

  async #sweepNow(isDryRun: boolean): Promise<SweepOut> {
    const { owner, stampMs, logger } = this.#parts;
    this.#stop.signal.throwIfAborted();
    if (owner().mark === "") throw new SlctError("no_leader", "This node is not ready. Try another node.");
    const begunMs = stampMs();
    const swept = await sweep({
      folders: this.#folders(),
      scan: () => this.#scan(),
      rule: () => this.#rule(),
      isDryRun,
    });
    if (isDryRun) return swept;
    this.#sweptMs = begunMs;
    const { Needed, Unneeded, Deleted, Delayed } = swept;
    const counts = { needed: Needed.Count, unneeded: Unneeded.Count, deleted: Deleted.Count };
    if (Delayed !== undefined) logger.warn({ event: "sweep.delayed" }, `no large value is deleted, because ${Delayed}`);
    else if (Object.values(counts).some((count) => count > 0))
      logger.info({ event: "sweep.done", ...counts, tookMs: Math.round(stampMs() - begunMs) }, "swept large values");
    return swept;
  }

  #folders(): ValuesFolder[] {
    const { target, owner } = this.#parts;
    return target.stores.map((store) => new ValuesFolder(store, owner(), this.#stop.signal));
  }

  async #scan(): Promise<Scanned> {
    const { store, fresh, time } = this.#parts;
    await fresh();
    const view = await store.readView();
    try {
      return { index: view.index, named: await namedIn(view, time, this.#stop.signal) };
    } finally {
      await view.close();
    }
  }

  #rule(): Rule {
    const { target, backups, backupReachMs, stampMs } = this.#parts;
    const all = backups();
    const working = all.find(({ isUploading, index }) => isUploading && index > 0);
    const rule = { nowMs: stampMs(), keepMs: Math.max(target.keepMs, backupReachMs ?? 0), lagMs: working?.lagMs ?? 0 };
    if (all.length > 0 && backupReachMs === undefined)
      return {
        ...rule,
        obstacle: "other nodes have --backup-to, and this one does not know how far their backup reaches",
      };
    if (all.length > 0 && working === undefined)
      return { ...rule, obstacle: "the continuous backup does not reach the present, and a restore may need them" };
    return { ...rule, obstacle: undefined };
  }
}
