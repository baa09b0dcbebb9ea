/**
 * Transfers of snapshots from leaders to followers. The test decides when they arrive.
 */

import type { InstallSnapshot, NodeId } from "../../raft/types.ts";
import type { TestNode } from "./node.ts";

/** A snapshot of the applied state of `node`. */
export function snapshotOf(node: TestNode, to: NodeId): InstallSnapshot {
  const { id, raft, appliedIndex, configuration, disk } = node;
  const lastTerm = disk.term(appliedIndex) ?? 0;
  return { type: "InstallSnapshot", from: id, to, term: raft.term, lastIndex: appliedIndex, lastTerm, configuration };
}

/** At most one transfer per sender and follower. */
export class SnapshotTransfers {
  readonly #underWay = new Map<string, InstallSnapshot>();

  get all(): readonly InstallSnapshot[] {
    return [...this.#underWay.values()];
  }

  begin(node: TestNode, to: NodeId): void {
    const key = `${node.id}>${to}`;
    if (!this.#underWay.has(key)) this.#underWay.set(key, snapshotOf(node, to));
  }

  end({ from, to }: InstallSnapshot): void {
    this.#underWay.delete(`${from}>${to}`);
  }

  /** Ends all transfers from a node that has stopped. */
  stop(id: NodeId): void {
    for (const one of this.all) if (one.from === id) this.end(one);
  }
}
