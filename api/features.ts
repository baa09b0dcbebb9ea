/**
 * Refuses a request that needs a feature which the cluster does not have yet (protocol/features.ts).
 */
import type { Node } from "../cluster/node.js";
import { SlctError } from "../protocol/errors.js";
import { features, firstVersion, has, type RefusedFeature } from "../protocol/features.js";

/** The cluster version that each node had when it was asked last. It never falls. */
const versions = new WeakMap<Node, number>();

/** @throws SlctError `not_ready` */
export async function checkFeature(node: Node, feature: RefusedFeature): Promise<void> {
  if (has(versions.get(node) ?? firstVersion, feature) || has(await askVersion(node), feature)) return;
  // Another node may know already that the version has risen.
  await node.fresh({ stale: false, minIndex: 0 });
  if (!has(await askVersion(node), feature))
    throw new SlctError("not_ready", `${features[feature].refusal} when all nodes run the same release.`);
}

async function askVersion(node: Node): Promise<number> {
  const { version } = await node.cluster();
  versions.set(node, version);
  return version;
}
