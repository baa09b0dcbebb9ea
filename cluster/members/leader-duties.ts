/**
 * What only the leader does: gives a new cluster its settings, raises the cluster version, converts gates, runs the timers, ends the waits of
 * dead nodes, makes learners that have caught up voters, and lets another member lead when its own disk is nearly full.
 */
import type { Logger } from "pino";
import { oldestVersion } from "../../protocol/frozen/versions.ts";
import { keys } from "../../select/keys.ts";
import type { Command } from "../../select/command.ts";
import type { Meta, Settings } from "../../select/types.ts";
import { isRising, versionOf } from "../../select/version.ts";
import { promoteLagMax } from "../../raft/membership.ts";
import type { Raft } from "../../raft/raft.ts";
import type { NodeId, RaftStatus, Term } from "../../raft/types.ts";
import type { Given } from "../config.ts";
import { systemEnvironment, type Environment } from "../environment.ts";
import type { Timers } from "../deadlines/timers.ts";
import type { Committed } from "../node.ts";
import { conversionOf, risingTo } from "../old-records.ts";
import type { Store } from "../storage.ts";
import { Learners } from "./learners.ts";

export interface DutiesOptions {
  readonly raft: Raft;
  readonly store: Pick<Store, "get" | "range">;
  readonly timers: Timers;
  /** The values of the settings that the records lack. */
  readonly settings: Settings;
  /** The flags of this node. They count only if it founds the cluster. */
  readonly given?: Given | undefined;
  /** The newest cluster version that this node agrees to. */
  readonly newestVersion: number;
  /** The newest cluster version that another member agrees to. It is 0 if that member is not connected. */
  readonly versionOf: (member: NodeId) => number;
  /** The waits of a follower end after it has been silent for this long. */
  readonly forgetAfterMs: number;
  /** A learner that is behind by less than this may vote. */
  readonly promoteAfterMs: number;
  /** Whether a learner knows what a voter has to know besides the log. */
  readonly isPrepared: (learner: NodeId) => boolean;
  /** Whether a member responds and its disk is not nearly full. */
  readonly hasRoom: (id: NodeId) => boolean;
  readonly logger: Pick<Logger, "info">;
  readonly submit: (command: Command) => Promise<Committed>;
  readonly onError: (message: string, error: unknown) => void;
  readonly environment?: Environment;
}

/** The pause before a duty that has failed is tried again. */
const retryMs = 1000;
/** How often the leader looks at its followers. */
const lookMs = 100;
/** No command is taken while the leadership is handed over. If that fails, it is tried again after this time. */
const giveWayMs = 10_000;

export class LeaderDuties {
  readonly #options: DutiesOptions;
  readonly #environment: Environment;
  /** The term in which this node took up its duties, or 0 if it has none. */
  #term: Term = 0;
  /** Monotonic time of the next look at the settings; `Infinity`: a change of them is under way. */
  #configureAtMs = 0;
  /** The retention time that the timers know. */
  #retentionMs: number | undefined;
  /** Monotonic time of the next look at the followers. */
  #lookAtMs = 0;
  /** Monotonic time of the next attempt to let another member lead. */
  #giveWayAtMs = 0;
  readonly #learners: Learners;
  /** When a follower fell silent; `Infinity`: its waits were ended. */
  readonly #silentSince = new Map<NodeId, number>();

  constructor(options: DutiesOptions) {
    this.#options = options;
    this.#environment = options.environment ?? systemEnvironment;
    this.#learners = new Learners({ timeoutMs: options.promoteAfterMs, isPrepared: options.isPrepared });
  }

  /** The first entry of `term` was applied. If this node leads that term, it knows all earlier entries and begins its duties. */
  onTerm(term: Term): void {
    const { raft, store, timers } = this.#options;
    if (raft.role !== "leader" || raft.term !== term || this.#term === term) return;
    this.#term = term;
    this.#silentSince.clear();
    this.#learners.clear();
    this.#configureAtMs = 0;
    this.#retentionMs = undefined;
    // An old cluster has stopped as a whole. The polls that its nodes have left must not get the runs that wake up now.
    if (isRising(store)) for (const { id } of raft.configuration.members) this.#forget(id, 0);
    this.#configure();
    timers.start();
  }

  /** Called with every tick. */
  tick(): void {
    const { raft, timers } = this.#options;
    if (this.#term === 0) return;
    if (raft.role !== "leader" || raft.term !== this.#term) {
      this.#term = 0;
      timers.stop();
      return;
    }
    const nowMs = this.#environment.time.nowMs();
    if (nowMs < this.#lookAtMs) return;
    this.#lookAtMs = nowMs + lookMs;
    if (nowMs >= this.#configureAtMs && this.#configure()) this.#followRetention();
    const status = raft.status();
    this.#watchFollowers(status, nowMs);
    this.#promoteLearners(status, nowMs);
    this.#giveWay(status, nowMs);
  }

  #followRetention(): void {
    const { store, timers } = this.#options;
    const { retentionMs } = (store.get(keys.meta) as Meta).settings;
    if (retentionMs < (this.#retentionMs ?? Infinity)) void timers.hasten();
    this.#retentionMs = retentionMs;
  }

  /** Adds what the settings lack, and raises their version. It changes no other value. @returns whether they are complete */
  #configure(): boolean {
    const term = this.#term;
    const meta = this.#options.store.get(keys.meta) as Meta | undefined;
    const version = this.#agreedVersion(meta);
    const { settings: own, given } = this.#options;
    const { isConverting: _, revision = 0, ...stored }: Partial<Settings> = meta?.settings ?? given ?? {};
    const callbackRetryMs = stored.callbackRetryMs ?? own.callbackRetryMs ?? null;
    const wanted: Settings = { ...own, ...stored, callbackRetryMs, version };
    const same =
      meta !== undefined &&
      (Object.keys(wanted) as (keyof Settings)[]).every((name) => meta.settings[name] === wanted[name]);
    const settings = { ...wanted, revision: revision + 1 };
    if (same && !meta.settings.isConverting) return true;
    const after = (pauseMs: number) => {
      if (term === this.#term) this.#configureAtMs = this.#environment.time.nowMs() + pauseMs;
    };
    this.#configureAtMs = Infinity;
    const work: Promise<unknown> = same
      ? this.#convert(term)
      : this.#options.submit({ kind: "configure", seed: this.#environment.secret(), settings });
    work.then(
      () => {
        if (version > versionOf(meta)) this.#options.logger.info({ version }, "the cluster version is new");
        after(0);
      },
      (error: unknown) => {
        this.#options.onError(
          same ? "the gates were not converted yet" : "the settings were not replicated yet",
          error,
        );
        after(retryMs);
      },
    );
    return false;
  }

  /** Converts all gates of an old cluster, which can then rise further. */
  async #convert(term: Term): Promise<void> {
    const { store, submit, logger } = this.#options;
    for await (const command of conversionOf(store)) {
      if (term !== this.#term) return;
      await submit(command);
    }
    logger.info("the gates of limits are converted");
  }

  /**
   * The newest version that every member agrees to. One that is not connected may come back with an old program. The rise
   * to the oldest version waits for no member, because the cluster serves nothing until then.
   */
  #agreedVersion(meta: Meta | undefined): number {
    const { newestVersion, raft, store } = this.#options;
    if (meta && isRising(store)) return risingTo(meta);
    const { id: self, configuration } = raft.status();
    const others = configuration.members.filter(({ id }) => id !== self);
    const known = others.map(({ id }) => this.#options.versionOf(id));
    return Math.max(oldestVersion, versionOf(meta), Math.min(newestVersion, ...known));
  }

  #watchFollowers({ id: self, progress: followers }: RaftStatus, nowMs: number): void {
    const { forgetAfterMs } = this.#options;
    for (const [id, progress] of Object.entries(followers)) {
      if (id === self || progress.heard === "yes") {
        this.#silentSince.delete(id);
        continue;
      }
      const sinceMs = this.#silentSince.get(id) ?? nowMs;
      this.#silentSince.set(id, sinceMs);
      if (nowMs - sinceMs >= forgetAfterMs) this.#forget(id, nowMs);
    }
  }

  /** Ends all waits of the requests at this node. */
  #forget(id: NodeId, nowMs: number): void {
    this.#silentSince.set(id, Infinity);
    this.#options.submit({ kind: "forget", node: id, epoch: Number.MAX_SAFE_INTEGER }).catch((error: unknown) => {
      this.#options.onError(`what node ${id} left parked was not dropped yet`, error);
      // Try again if the node is still silent.
      if (this.#silentSince.get(id) === Infinity) this.#silentSince.set(id, nowMs);
    });
  }

  #promoteLearners(status: RaftStatus, nowMs: number): void {
    const { raft, logger } = this.#options;
    // One change at a time: Raft refuses the second one, which is tried again later.
    for (const id of this.#learners.close(status, nowMs))
      if (raft.changeMembers({ kind: "promote", id }, this.#term).ok)
        logger.info({ learner: id }, "a learner has caught up and becomes a voter");
  }

  /**
   * Hands over the leadership if this node's disk is nearly full. A write needs the disk of the leader, but not that of
   * each follower.
   */
  #giveWay({ id: self, configuration, progress, commitIndex, transferTo }: RaftStatus, nowMs: number): void {
    const { raft, hasRoom, logger } = this.#options;
    if (hasRoom(self) || transferTo !== null || nowMs < this.#giveWayAtMs) return;
    const next = configuration.members.find(({ id, voter }) => {
      const follower = progress[id];
      const isUpToDate = follower?.heard === "yes" && follower.matchIndex + promoteLagMax >= commitIndex;
      return voter && id !== self && isUpToDate && hasRoom(id);
    });
    if (next === undefined || !raft.transferTo(next.id).ok) return;
    this.#giveWayAtMs = nowMs + giveWayMs;
    logger.info({ to: next.id }, "the disk of this leader is nearly full: another member is to lead");
  }
}
