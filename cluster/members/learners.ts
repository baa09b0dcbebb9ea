/**
 * Decides which learners are close enough to the leader to vote. A voter that is far behind would hold back every write
 * that needs its vote.
 *
 * A number of entries does not tell that, because a thousand can be a moment or a minute of writes. So a learner is
 * close if it has everything that was committed one election timeout ago, and was there for that time (dissertation
 * 4.2.1).
 */
import type { Index, NodeId, RaftStatus } from "../../raft/types.ts";

export interface LearnersOptions {
  /** Election timeout. */
  readonly timeoutMs: number;
  /** Whether a learner knows what a voter has to know besides the log. */
  readonly isPrepared: (learner: NodeId) => boolean;
}

export class Learners {
  readonly #options: LearnersOptions;
  /** What was committed at a moment, for each learner that was there since. */
  readonly #marks = new Map<NodeId, { readonly commitIndex: Index; readonly atMs: number }>();

  constructor(options: LearnersOptions) {
    this.#options = options;
  }

  /** The learners that can become voters now. Each is named at most once in an election timeout. */
  close({ configuration, progress, commitIndex }: RaftStatus, nowMs: number): readonly NodeId[] {
    const { timeoutMs, isPrepared } = this.#options;
    return configuration.members.flatMap(({ id, voter }) => {
      const learner = progress[id];
      if (voter || learner?.heard !== "yes" || !isPrepared(id)) {
        this.#marks.delete(id);
        return [];
      }
      const mark = this.#marks.get(id);
      if (mark !== undefined && nowMs - mark.atMs < timeoutMs) return [];
      this.#marks.set(id, { commitIndex, atMs: nowMs });
      return mark !== undefined && learner.matchIndex >= mark.commitIndex ? [id] : [];
    });
  }

  clear(): void {
    this.#marks.clear();
  }
}
