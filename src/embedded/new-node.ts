/**
 * Describes the node of a new embedded folder, so that a restore can make one.
 */
import type { NewNode } from "../../cluster/snapshots/restore.ts";
import { parseConfig } from "../node/config/config.ts";
import { newClusterId, nodeId } from "./folder.ts";

/** Each call gives another cluster ID. After `restoreNode` with this node, `embed({ dir })` runs it. */
export function newEmbeddedNode(dir: string): NewNode {
  const env = { SLCT_ID: nodeId, SLCT_CLUSTER_ID: newClusterId(), SLCT_DATA_DIR: dir, SLCT_CALLBACK_SLOTS: "0" };
  const { dataDir, id, clusterId, members, logSegmentBytes } = parseConfig({ argv: [], env }).node;
  return { dataDir, id, clusterId, members, logSegmentBytes };
}
