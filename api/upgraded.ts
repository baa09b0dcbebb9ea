/**
 * What only nodes of newer releases understand is refused until all nodes run one: an older one would drop it.
 */
import type { Node } from "../cluster/node.js";
import { SlctError } from "../protocol/errors.js";

/** Nodes that have been at a newer cluster version. It never falls. */
const upgraded = new WeakSet<Node>();

/**
 * @param what completes "… when all nodes run the same release"
 * @throws SlctError `not_ready`
 */
export async function checkUpgraded(node: Node, what: string): Promise<void> {
  if (upgraded.has(node)) return;
  if ((await node.cluster()).version === 1) {
    // Another node may know already that the version has risen.
    await node.fresh({ stale: false, minIndex: 0 });
    if ((await node.cluster()).version === 1)
      throw new SlctError("not_ready", `${what} when all nodes run the same release.`);
  }
  upgraded.add(node);
}
