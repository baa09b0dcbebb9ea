/**
 * How much of the log is kept for members that receive a snapshot, or catch up after one. Without the log behind its snapshot, a member
 * that is slower than the writes would need one snapshot after the other.
 */
import type { Index, NodeId, RaftStatus } from "../../raft/types.ts";

/** A member, or the continuous backup, needs the log behind `index`. */
export interface Need {
  readonly index: Index;
  /** Size of the snapshot, as far as it was sent. */
  readonly snapshotBytes: number;
}

/**
 * Beyond this size, or that of the snapshot if that is larger, the log is cut, and the member needs another snapshot. To copy more log than
 * records would take longer.
 */
const keptBytesMax = 1024 * 1024 * 1024;

/**
 * The highest index that may be removed from the log.
 * @param isTight there is little space on the disk, so the log is kept for nobody
 */
export function cutIndex(
  needs: readonly Need[],
  { flushedIndex, isTight, bytesFrom }: { flushedIndex: Index; isTight: boolean; bytesFrom: (index: Index) => number },
): Index {
  const served = needs.filter(
    ({ index, snapshotBytes }) => !isTight && bytesFrom(index + 1) <= Math.max(keptBytesMax, snapshotBytes),
  );
  return Math.min(flushedIndex, ...served.map(({ index }) => index));
}

/** A member without progress for this long is gone or stuck. If it comes back, it needs another snapshot. */
const stillMsMax = 60_000;

/** Members that have installed a snapshot and work through the log behind it. */
export class CatchingUp {
  readonly #members = new Map<NodeId, Need & { readonly sinceMs: number }>();

  get needs(): readonly Need[] {
    return [...this.#members.values()];
  }

  add(id: NodeId, need: Need, nowMs: number): void {
    this.#members.set(id, { ...need, sinceMs: nowMs });
  }

  /** Forgets members that have caught up, got stuck, were removed, or need another snapshot; all, if this node does not lead. */
  observe({ progress, commitIndex }: Pick<RaftStatus, "progress" | "commitIndex">, nowMs: number): void {
    for (const [id, { index, snapshotBytes, sinceMs }] of this.#members) {
      const { mode, matchIndex } = progress[id] ?? { mode: "snapshot", matchIndex: 0 };
      if (mode === "snapshot" || matchIndex >= commitIndex || nowMs - sinceMs > stillMsMax) this.#members.delete(id);
      else if (matchIndex > index) this.add(id, { index: matchIndex, snapshotBytes }, nowMs);
    }
  }
}
