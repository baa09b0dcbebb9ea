/**
 * The second phase of a run: a quorum of the nodes runs without faults, and all others are stopped. The cluster must
 * recover. TigerBeetle calls this "liveness mode".
 */
import type { NodeId } from "../../../raft/types.ts";
import type { Replica } from "../../../cluster/replica.ts";
import type { SimConfig } from "../config.ts";
import { drawCore } from "../faults/survivors.ts";
import type { Loop } from "../loop.ts";
import type { Network } from "../cluster/network.ts";
import type { SimNode } from "../cluster/node.ts";
import type { Oracle } from "./oracle.ts";
import { Random, streamSeed } from "../../random.ts";
import type { Reference } from "./reference.ts";
import type { Verdict } from "./verdict.ts";
import { Violation } from "./violation.ts";

export interface RecoveryOptions {
  readonly config: SimConfig;
  readonly loop: Loop;
  readonly nodes: readonly SimNode[];
  readonly network: Network;
  readonly reference: Reference;
  readonly oracle: Oracle;
  readonly verdict: Verdict;
}

/** A failed transfer of a snapshot starts again after a minute at most. */
const snapshotsMs = 180_000;
/** The keys of the engine and of the cluster begin with a letter. */
const allRecords = { gte: "a", lt: "{", limit: Infinity };

type Asked = "unsent" | "open" | "responded";

export class Recovery {
  readonly #options: RecoveryOptions;
  readonly #core: readonly SimNode[];
  readonly #pausesLeader: boolean;
  /** A write that was sent after the faults. */
  #fresh: Asked = "unsent";
  readonly #reads = new Map<string, Asked>();
  /** Members whose records are being read at the end. */
  readonly #uncompared = new Set<NodeId>();

  constructor(options: RecoveryOptions) {
    const { config } = options;
    const random = new Random(streamSeed(config.seed, "core"));
    this.#options = options;
    this.#pausesLeader = random.chance(0.5);
    this.#core = drawCore(options, random);
  }

  /** Whether too few disks are undamaged for a recovery. */
  get isHopeless(): boolean {
    return this.#core.length === 0;
  }

  /** The time limit. It allows for wrong clocks, requests that time out, and timers that fire late. */
  get limitMs(): number {
    const { tickMs, electionTicks, requestTimeoutMs, clockStep } = this.#options.config;
    return snapshotsMs + 60 * electionTicks * tickMs + 4 * requestTimeoutMs + 60_000 + 2 * clockStep.byMs;
  }

  start(): void {
    const { loop, config } = this.#options;
    for (const node of this.#options.nodes) {
      if (!this.#core.includes(node)) node.crash({ write: "lost", polite: false });
      else if (node.life === undefined) node.start();
      else node.resume();
    }
    // No client writes now, so a new leader must recover without new entries.
    const leader = this.#core.find(({ raft }) => raft?.role === "leader");
    if (leader !== undefined && this.#pausesLeader) {
      leader.pause();
      loop.after(3 * config.electionTicks * config.tickMs, () => leader.resume());
    }
    for (const node of this.#core) {
      node.onExit = () => {
        throw new Violation("recovery", `${node.id} ended without a fault`);
      };
    }
  }

  /**
   * First each node does a read, so that the leader must serve reads before the first write. Then one node does a write.
   */
  isDone(): boolean {
    if (!this.#members.every((node) => this.#hasRead(node))) return false;
    if (this.#fresh === "unsent") this.#write();
    return this.#fresh === "responded" && this.#problem() === undefined;
  }

  /**
   * Begins the last check, which compares all records.
   * @throws Violation when the cluster has not recovered completely
   */
  finish(): void {
    const { reference, verdict } = this.#options;
    if (verdict.violation !== undefined) return;
    const unread = this.#members.filter((node) => !this.#hasRead(node));
    const problem =
      unread.length > 0
        ? `${unread.map(({ id }) => id).join()} cannot read`
        : this.#fresh === "responded"
          ? this.#problem()
          : "a fresh request gets no response";
    if (problem !== undefined) throw new Violation("recovery", `${problem}: ${this.#describe()}`);
    reference.checkWhole();
    this.#compare();
  }

  /** Whether the records of all members have been compared. */
  get isCompared(): boolean {
    return this.#uncompared.size === 0;
  }

  /** Reads all records of each member, and compares them with those that the reference computed from the log. */
  #compare(): void {
    const { reference, verdict } = this.#options;
    for (const node of this.#members) {
      const { id, life, store } = node;
      if (life === undefined || store === undefined) continue;
      this.#uncompared.add(id);
      const index = store.appliedIndex;
      node.enter(life, () => {
        store.range(allRecords).then(
          (records) => {
            this.#uncompared.delete(id);
            verdict.guard(() => reference.compareAll(id, index, records));
          },
          (error: unknown) => verdict.report(error),
        );
      });
    }
  }

  /** The running nodes that are members now. The last membership change may have completed after the faults. */
  get #members(): readonly SimNode[] {
    const { members } = this.#options.reference.configuration;
    return this.#core.filter(({ id }) => members.some((one) => one.id === id));
  }

  #problem(): string | undefined {
    const { reference } = this.#options;
    const leaders = this.#members.filter(({ raft }) => raft?.role === "leader");
    const leader = leaders[0];
    if (leader === undefined || leaders.length > 1) return `${leaders.length} leaders`;
    const dueMs = leader.clock.wallMs(this.#options.loop.nowMs) - 5_000;
    for (const { id, raft, store, member } of this.#members) {
      if (raft === undefined || store === undefined || member === undefined) return `${id} does not run`;
      if (raft.leader !== leader.id || raft.term !== leader.raft?.term) return `${id} follows ${raft.leader}`;
      if (store.appliedIndex !== reference.index) return `${id} has applied ${store.appliedIndex}`;
      const { proposals, waits } = (member.replica as Replica).requests;
      if (proposals.count > 0) return `${id} has ${proposals.count} proposals without an end`;
      if (waits.count > 0) return `${id} has ${waits.count} waits without an end`;
    }
    const [demand] = reference.records.demands.values();
    if (demand !== undefined) return `nobody waits any more for demand ${demand.seq} of ${demand.kind} ${demand.match}`;
    for (const key of reference.records.deadlines.keys()) {
      if (Number(key.slice(2, 18)) <= Math.min(dueMs, reference.nowMs - 5_000))
        return `overdue: ${JSON.stringify(key)}`;
    }
    return undefined;
  }

  /** Reads at this node. Repeats the read until it succeeds, because it is refused while there is no leader. */
  #hasRead(node: SimNode): boolean {
    const { life, serving: member, raft, id } = node;
    const read = this.#reads.get(id) ?? "unsent";
    if (read !== "unsent" || life === undefined || member === undefined) return read === "responded";
    if (raft?.leader === null) return false;
    this.#reads.set(id, "open");
    node.enter(life, () => {
      member.fresh({ stale: false, minIndex: 0 }).then(
        () => this.#reads.set(id, "responded"),
        () => this.#reads.set(id, "unsent"),
      );
    });
    return false;
  }

  /** Writes at one node. isDone() repeats a write that was refused, for example because of a very small limit. */
  #write(): void {
    const { loop } = this.#options;
    const node = this.#members.find(({ serving, raft }) => serving !== undefined && raft?.leader !== null);
    const { life, serving: member } = node ?? {};
    if (node === undefined || life === undefined || member === undefined) return;
    this.#fresh = "open";
    node.enter(life, () => {
      member.submit({ kind: "make", chan: "fresh", buffer: 1 }).then(
        ({ outcome }) => {
          this.#fresh = outcome.ok ? "responded" : "unsent";
        },
        () => {
          loop.after(100, () => (this.#fresh = "unsent"));
        },
      );
    });
  }

  #describe(): string {
    return this.#core
      .map(({ id, raft, store, disk, isPaused, life }) => {
        const role = raft === undefined ? "down" : `${raft.role} t${raft.term} of ${raft.leader}`;
        return `${id}${isPaused ? " paused" : ""} ${life} ${role} commit ${raft?.commitIndex} applied ${store?.appliedIndex} log ${disk.log.lastIndex()}`;
      })
      .join("; ");
  }
}
