/**
 * The objects that all nodes of a run share.
 */
import type { NodeId } from "../../../raft/types.ts";
import type { Buggify } from "../faults/buggify.ts";
import type { SimConfig } from "../config.ts";
import type { Loop } from "../loop.ts";
import type { DiskRecords } from "./disk-records.ts";
import type { Network } from "./network.ts";
import type { RaftChecks } from "../checks/raft-checks.ts";
import type { Reference } from "../checks/reference.ts";
import type { Trace } from "../trace.ts";
import type { Verdict } from "../checks/verdict.ts";

export interface RunContext {
  readonly config: SimConfig;
  readonly loop: Loop;
  readonly trace: Trace;
  readonly verdict: Verdict;
  readonly buggify: Buggify;
  readonly network: () => Network;
  readonly checks: () => RaftChecks;
  readonly reference: Reference;
  /** The records on the disk of a new node. */
  readonly recordsOf: (id: NodeId) => DiskRecords;
  /** Called when a node has started from a snapshot. */
  readonly onInstalled: () => void;
}
