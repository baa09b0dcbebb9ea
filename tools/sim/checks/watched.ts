/**
 * The view of a node that the checks of Raft need: the running core and the content of the disk.
 */
import type { MemoryLog } from "../../../raft/memory-log.ts";
import type { Raft } from "../../../raft/raft.ts";
import type { Configuration, HardState, Index, NodeId } from "../../../raft/types.ts";

export interface Watched {
  readonly id: NodeId;
  /** Undefined while no process runs. */
  readonly raft: Raft | undefined;
  readonly disk: WatchedDisk;
}

export interface WatchedDisk {
  readonly log: MemoryLog;
  readonly hardState: HardState;
  /** The last entry that the applied records reflect. */
  readonly mark: { readonly index: Index };
  /** The configuration in those records; undefined before the first change of the members. */
  readonly configuration: Configuration | undefined;
  /** The log begins after the last applied record, so the node needs a snapshot. */
  readonly lacksRecords: boolean;
  /** Whether the applied records have ever been lost. */
  readonly isSpoiled: boolean;
  /** How often the disk was emptied, and the log that it had before. */
  readonly wipes: number;
  readonly wiped: MemoryLog;
}
