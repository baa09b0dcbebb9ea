/** Checks that without load, all nodes have applied the same entries and hold the same records. */
import { waitFor, type ProcessCluster } from "./harness.ts";

interface NodeStatus {
  readonly ID: string;
  readonly AppliedIndex: number;
  readonly StateHash?: { readonly Index: number; readonly Hash: string };
}

/**
 * @returns index and hash that all nodes agree on
 * @throws Error when hashes differ at the same index, or the indexes stay different
 */
export async function agreedHash(
  cluster: ProcessCluster,
  withinMs = 30_000,
  ids = cluster.ids,
): Promise<{ index: number; hash: string }> {
  return waitFor(
    "equal indexes on all nodes",
    async () => {
      const nodes = await Promise.all(ids.map((id) => ownStatus(cluster, id)));
      const hashes = nodes.map(({ StateHash }) => StateHash);
      const [first] = hashes;
      if (first === undefined || hashes.some((one) => one?.Index !== first.Index)) return undefined;
      if (hashes.some((one) => one?.Hash !== first.Hash)) throw new Error(`replicas differ: ${JSON.stringify(nodes)}`);
      return { index: first.Index, hash: first.Hash };
    },
    withinMs,
  );
}

async function ownStatus(cluster: ProcessCluster, id: string): Promise<NodeStatus> {
  const { body } = await cluster.call<{ Nodes: NodeStatus[] }>("/cluster", { node: id, once: true });
  const own = body.Nodes.find((node) => node.ID === id);
  if (own === undefined) throw new Error(`${id} does not list itself`);
  return own;
}
