/**
 * Refuses a request that needs a feature which the cluster does not have yet (protocol/features.ts).
 */
import type { Node } from "../cluster/node.js";
import { SlctError } from "../protocol/errors.js";
import { features, has, type RefusedFeature } from "../protocol/features.js";

/** @throws SlctError `not_ready` */
export async function checkFeature(node: Node, feature: RefusedFeature): Promise<void> {
  if (has(node.clusterVersion, feature)) return;
  // Another node may know already that the version has risen.
  await node.fresh({ stale: false, minIndex: 0 });
  if (!has(node.clusterVersion, feature))
    throw new SlctError("not_ready", `${features[feature].refusal} when all nodes run the same release.`);
}
