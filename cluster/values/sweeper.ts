/**
 * When a node sweeps the large values: daily while it leads, and when an admin asks. It runs one sweep at a time.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import type { Logger } from "pino";
import type { ObjectStore } from "../object-store/store.ts";
import { SlctError } from "../../protocol/errors.ts";
import type { Key, SweepOut } from "../../protocol/large-values.ts";
import { BackupFolder } from "../backup/folder.ts";
import { Job } from "../backup/job.ts";
import { snapshotName } from "../backup/names.ts";
import { Presence, questionName } from "../backup/presence.ts";
import { reachMsOf, type BackupTarget } from "../backup/uploader.ts";
import type { Time } from "../environment.ts";
import type { BackupStatus } from "../links.ts";
import type { Store } from "../storage.ts";
import { ValuesFolder } from "./folder.ts";
import { copyFromEarlier } from "./move.ts";
import { idOf, isMadeBy, valuesPrefixOf, withoutKeys, type Owner } from "./names.ts";
import { namedIn } from "./scan.ts";
import { hasAnyValues } from "./sources.ts";
import { isSetBack, sweep, type Rule, type Scanned, type SweptFolder } from "./sweep.ts";
import { moveRestored, takeOver } from "./takeover.ts";
import { refuseForStore, type ValuesTarget } from "./value-store.ts";

export interface SweeperParts {
  readonly target: ValuesTarget;
  readonly owner: () => Owner;
  readonly store: Pick<Store, "appliedIndex" | "readView">;
  /** This node leads, and has applied what is committed. */
  readonly isOnDuty: () => boolean;
  /** Resolves when this node has applied all that was committed before the call. */
  readonly fresh: () => Promise<void>;
  /** The statuses of all members that have a continuous backup. */
  readonly backups: () => readonly BackupStatus[];
  /** Undefined if this node makes no continuous backup. */
  readonly backup: BackupTarget | undefined;
  /** Undefined if the cluster has no continuous backup. */
  readonly backupKeepMs: number | undefined;
  /** The shared store has all values of the earlier ones, so the settings can forget those. */
  readonly onCopied: () => Promise<void>;
  /** The clock that stamps the entries. */
  readonly stampMs: () => number;
  readonly time: Pick<Time, "nowMs">;
  readonly logger: Pick<Logger, "info" | "warn">;
}

/** Other times than those in force, for a dry run. */
export type KeepTimes = Partial<Record<"valuesKeepMs" | "backupKeepMs", number>>;

const sweepMs = 86_400_000;
/** How often the leader looks whether a sweep is due. */
const lookMs = 3_600_000;
/** A new leader begins its backup at the same time. So the daily sweep waits a moment for that. */
const backupWait = { pauseMs: 250, pausesMax: 240 } as const;
/** Sweeps that run or wait for their turn. */
const sweepsMax = 4;
const moveRetryMsMax = 10_000;
const copyRetryMsMax = 300_000;
/** A backup ends at most a day behind its last snapshot, unless snapshots have failed. */
const behindSnapshotMsMax = 2 * 86_400_000;

export class Sweeper {
  readonly #parts: SweeperParts;
  readonly #stop = new AbortController();
  readonly #job: Job;
  readonly #move: Job;
  readonly #copy: Job;
  #hasMoved = false;
  readonly #presence: Presence;
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;
  /**
   * Only the first value comes from a note. If a copy of this cluster runs elsewhere and writes the same note, both must
   * sweep, because each takes the values that it needs off the note.
   */
  #sweptMs: number | undefined;

  constructor(parts: SweeperParts) {
    const { target, owner, time, logger } = parts;
    const { signal } = this.#stop;
    setMaxListeners(0, signal);
    this.#parts = parts;
    this.#job = new Job({
      name: "sweep",
      what: "delete unneeded large values",
      intervalMs: lookMs,
      retryMsMax: lookMs,
      time,
      logger,
      signal,
      run: () => this.#sweepIfDue().catch(refuseForStore),
    });
    this.#move = new Job({
      name: "sweep",
      what: "take over the restored large values",
      intervalMs: 0,
      retryMsMax: moveRetryMsMax,
      time,
      logger,
      signal,
      run: () => this.#moveRestored().catch(refuseForStore),
    });
    this.#copy = new Job({
      name: "sweep",
      what: "copy the large values of the earlier store",
      intervalMs: lookMs,
      retryMsMax: copyRetryMsMax,
      time,
      logger,
      signal,
      run: () => this.#copyEarlier().catch(refuseForStore),
    });
    const mailbox = { store: target.stores[0], key: valuesPrefixOf(owner().clusterId) + questionName, signal };
    this.#presence = new Presence(mailbox, ({ mark }) => mark === undefined || mark === owner().mark, time);
  }

  tick(): void {
    const { target, owner, isOnDuty } = this.#parts;
    if (!this.#hasMoved && owner().mark !== "") this.#move.tick();
    if (!isOnDuty()) return;
    if (target.earlier?.length) this.#copy.tick();
    this.#job.tick();
    if (target.stores[0] !== target.local) this.#presence.tick();
  }

  /**
   * Sweeps after the sweeps that were requested earlier.
   * @throws SlctError `no_store`, `overloaded`, `no_leader`
   */
  async sweep(isDryRun: boolean, times: KeepTimes = {}): Promise<SweepOut> {
    if (this.#queued >= sweepsMax)
      throw new SlctError("overloaded", `${sweepsMax} sweeps run or wait on this node. Its log says when one ends.`);
    this.#queued++;
    const done = this.#queue.then(() => this.#sweepNow(isDryRun, times)).finally(() => this.#queued--);
    this.#queue = done.catch(() => undefined);
    return done.catch(refuseForStore);
  }

  /** Breaks off all sweeps. Await it before the store is closed. */
  async close(): Promise<void> {
    this.#stop.abort(new SlctError("no_leader", "This node stops or has new settings, and has broken off the sweep."));
    await Promise.all([this.#job.idle, this.#move.idle, this.#copy.idle, this.#presence.idle, this.#queue]);
  }

  /** Every node does this, because each one has got the values from its restore. */
  async #moveRestored(): Promise<void> {
    const { target, owner, logger } = this.#parts;
    const count = await moveRestored({ ...target, owner: owner(), signal: this.#stop.signal });
    this.#hasMoved = true;
    if (count > 0) logger.info({ event: "values.taken", count }, "took over the restored large values");
  }

  async #copyEarlier(): Promise<void> {
    const { target, owner, fresh, onCopied } = this.#parts;
    await fresh();
    const parts = { ...this.#parts, ...target, owner: owner(), signal: this.#stop.signal };
    for (const earlier of target.earlier ?? []) await copyFromEarlier(parts, earlier);
    await onCopied();
  }

  /** The stores in which the sweep deletes. */
  get #swept(): ObjectStore[] {
    const { stores, earlier = [] } = this.#parts.target;
    return stores.filter((store) => !earlier.includes(store));
  }

  async #sweepIfDue(): Promise<void> {
    const { store, stampMs } = this.#parts;
    const notes = await Promise.all(this.#swept.map((one) => this.#folderIn(one).readNote()));
    this.#sweptMs ??= Math.max(0, ...notes.map((note) => note?.sweptMs ?? 0));
    const isRecent = Math.abs(stampMs() - this.#sweptMs) < sweepMs;
    if (isRecent && !notes.some((note) => isSetBack(note, { index: store.appliedIndex }))) return;
    for (let pauses = 0; pauses < backupWait.pausesMax && this.#rule().obstacle !== undefined; pauses++)
      await pause(backupWait.pauseMs, undefined, { ref: false, signal: this.#stop.signal });
    await this.sweep(false);
  }

  async #sweepNow(isDryRun: boolean, times: KeepTimes): Promise<SweepOut> {
    const { target, backup, owner, stampMs, logger } = this.#parts;
    const { signal } = this.#stop;
    signal.throwIfAborted();
    if (owner().mark === "") throw new SlctError("no_leader", "This node is not ready. Try another node.");
    const begunMs = stampMs();
    const swept = await sweep({
      folders: await Promise.all(this.#swept.map((store) => this.#sweptIn(store))),
      // A backup that does not work may be that of another cluster of this ID.
      copies: this.#rule().obstacle ? undefined : backup && ValuesFolder.ofCopies(backup.objects, owner(), signal),
      hasAny: () => hasAnyValues(this.#swept, signal),
      scan: () => this.#scan(),
      rule: () => this.#rule(times),
      takeOver: (key) => takeOver({ ...target, owner: owner(), signal }, key, isDryRun),
      onCopiesError: (error) => {
        signal.throwIfAborted();
        const text = `cannot delete unneeded large values in the backup: ${withoutKeys((error as Error).message)}`;
        logger.warn({ event: "sweep.failed" }, `the sweep ${text}`);
      },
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

  #folderIn(store: ObjectStore): ValuesFolder {
    return ValuesFolder.ofValues(store, this.#parts.owner(), this.#stop.signal);
  }

  /** A backup in the same store has no copies. If the cluster no longer continues it, its values stay until it is removed. */
  async #sweptIn(store: ObjectStore): Promise<SweptFolder> {
    const { backup, owner } = this.#parts;
    const { signal } = this.#stop;
    const folder = this.#folderIn(store);
    const prefix = `${owner().clusterId}/`;
    const isContinued = async (name: string) => {
      // Two URLs can name the same store.
      const found = await backup?.objects.get(prefix + name, { signal }).catch(() => undefined);
      return found !== undefined;
    };
    const isTarget = backup?.objects.url === store.url;
    const newest = isTarget
      ? undefined
      : (await new BackupFolder({ store, prefix, keys: [], signal }).snapshots()).at(-1);
    if (newest === undefined || (await isContinued(snapshotName(newest)))) return { folder, heldUpToMs: -Infinity };
    return { folder, heldUpToMs: newest.timeMs + behindSnapshotMsMax };
  }

  async #scan(): Promise<Scanned> {
    const { store, owner, fresh, time } = this.#parts;
    await fresh();
    const view = await store.readView();
    try {
      const own = owner();
      const named = new Set<number>();
      const foreign = new Map<number, Key>();
      for await (const key of namedIn(view, time, this.#stop.signal)) {
        named.add(idOf(key));
        if (!isMadeBy(own, key)) foreign.set(idOf(key), key);
      }
      return { index: view.index, named, foreign };
    } finally {
      await view.close();
    }
  }

  #rule(times: KeepTimes = {}): Rule {
    const { target, backups, backupKeepMs, stampMs } = this.#parts;
    const backupReachMs = backupKeepMs === undefined ? 0 : reachMsOf(times.backupKeepMs ?? backupKeepMs);
    const all = backups();
    const working = all.find(({ isUploading, index }) => isUploading && index > 0);
    const keepMs = Math.max(times.valuesKeepMs ?? target.keepMs, backupReachMs);
    const isBehind = (backupKeepMs !== undefined || all.length > 0) && working === undefined;
    const obstacle = isBehind
      ? "the continuous backup does not reach the present, and a restore may need them"
      : undefined;
    return { nowMs: stampMs(), keepMs, lagMs: working?.lagMs ?? 0, obstacle };
  }
}
