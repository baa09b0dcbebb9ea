/**
 * The objects that all nodes of a run share.
 */
import type { NodeId } from "../../../raft/types.js";
import type { Buggify } from "../faults/buggify.js";
import type { SimConfig } from "../config.js";
import type { Loop } from "../loop.js";
import type { DiskRecords } from "./disk-records.js";
import type { Network } from "./network.js";
import type { RaftChecks } from "../checks/raft-checks.js";
import type { Reference } from "../checks/reference.js";
import type { Trace } from "../trace.js";
import type { Verdict } from "../checks/verdict.js";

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
