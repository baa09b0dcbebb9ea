/** Checks that without load, all nodes come to the same log index and hold the same records. */
import { performance } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import type { NodeOut } from "../../../protocol/http/responses.ts";
import type { ChaosCluster } from "../cluster.ts";
import type { Violation } from "../workload.ts";

const stepMs = 100;

/**
 * @returns the index and hash that all nodes have, or a violation when they differ or do not agree within `withinMs`
 */
export async function converge(
  cluster: ChaosCluster,
  withinMs: number,
): Promise<{ readonly index: number; readonly hash: string } | Violation> {
  const endMs = performance.now() + withinMs;
  for (;;) {
    // A node that finds damaged records only now ends. Start it again.
    for (const id of cluster.ids) cluster.launch(id);
    const nodes = await cluster.statuses();
    const found = judge(nodes, cluster.ids.length);
    if (found !== undefined) return found;
    if (performance.now() > endMs)
      return { kind: "stuck", what: `the nodes did not come to rest: ${JSON.stringify(nodes)}` };
    await pause(stepMs);
  }
}

/** @returns undefined while a node is missing or has another index */
export function judge(
  nodes: readonly Pick<NodeOut, "ID" | "StateHash">[],
  size: number,
): { readonly index: number; readonly hash: string } | Violation | undefined {
  const hashes = nodes.map(({ StateHash }) => StateHash);
  const [first] = hashes;
  if (hashes.length < size || first === undefined || hashes.some((one) => one?.Index !== first.Index)) return undefined;
  if (hashes.some((one) => one?.Hash !== first.Hash))
    return { kind: "wrong", what: `replicas differ at the same index: ${JSON.stringify(nodes)}` };
  return { index: first.Index, hash: first.Hash };
}
