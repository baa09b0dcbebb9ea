/**
 * Decides whether this node has applied what the cluster committed, up to a moment ago. `/readyz` reports that.
 *
 * A follower that is far behind does not know how far: its own commit index grows only with the entries that it gets. So the commit index
 * in the leader's status counts. Once the follower has applied that, it counts as caught up until it loses the leader, needs a snapshot, or
 * is behind for longer than `lagMaxMs`. Under load there is always an entry that is committed and not yet applied.
 */
import type { Raft } from "../../raft/raft.ts";
import type { Index, NodeId } from "../../raft/types.ts";
import type { Time } from "../environment.ts";
import type { StatusBoard } from "./status-board.ts";
import type { Store } from "../storage.ts";

export interface CatchUpOptions {
  readonly self: NodeId;
  readonly raft: Pick<Raft, "leader" | "commitIndex">;
  readonly store: Pick<Store, "appliedIndex">;
  readonly board: Pick<StatusBoard, "commitIndexOf">;
  readonly snapshots: { readonly arriving: boolean };
  readonly time: Pick<Time, "nowMs">;
}

const lagMaxMs = 1000;

export class CatchUp {
  readonly #options: CatchUpOptions;
  /** Whether this node has caught up since it has known a leader, or since the last snapshot. */
  #caughtUp = false;
  /**
   * The commit index that this node must apply next, and when it learnt of it. A newer one counts when this one is
   * applied.
   */
  #awaited: { readonly index: Index; readonly sinceMs: number } | undefined;

  constructor(options: CatchUpOptions) {
    this.#options = options;
  }

  /** Called with every tick. */
  observe(): void {
    const { raft, store, snapshots, time } = this.#options;
    if (raft.leader === null || snapshots.arriving) {
      this.#caughtUp = false;
      this.#awaited = undefined;
      return;
    }
    const leaderCommit = this.#commitOf(raft.leader);
    if (leaderCommit === undefined && !this.#caughtUp) return;
    const committed = { index: Math.max(raft.commitIndex, leaderCommit ?? 0), sinceMs: time.nowMs() };
    this.#awaited ??= committed;
    if (store.appliedIndex < this.#awaited.index) return;
    this.#caughtUp = true;
    this.#awaited = committed;
  }

  get done(): boolean {
    this.observe();
    return this.#caughtUp && this.#options.time.nowMs() - (this.#awaited?.sinceMs ?? 0) <= lagMaxMs;
  }

  /** Undefined until the leader has sent its status. */
  #commitOf(leader: NodeId): Index | undefined {
    const { self, raft, board } = this.#options;
    return leader === self ? raft.commitIndex : board.commitIndexOf(leader);
  }
}
