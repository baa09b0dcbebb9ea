/**
 * The members of the cluster as a record of the store: those of the last applied change.
 *
 * As a record, the configuration is part of the state hash and of snapshots. There is none before the first change: the
 * first members are not in the log, but in the identity file of each node that began the cluster (disk/identity.ts).
 */
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { Command } from "../../select/command.ts";
import type { View } from "../../select/view.ts";
import { decodeConfiguration } from "../../raft/configuration.ts";
import type { Configuration, NodeId, Address } from "../../raft/types.ts";

/** The engine does not use this key, so it is not in select/keys.ts. */
export const configurationKey = "n";

/** Returns undefined if no change has been applied yet. */
export function readConfiguration(view: Pick<View, "get">): Configuration | undefined {
  return view.get(configurationKey) as Configuration | undefined;
}

/**
 * Applies an entry of kind `configuration`.
 * @param data as encoded by the core that proposed it
 */
export function applyConfiguration(
  view: View,
  data: Uint8Array,
): { readonly before: Configuration | undefined; readonly after: Configuration } {
  const before = readConfiguration(view);
  const after = decodeConfiguration(data);
  invariant(after !== undefined, "what is committed as a configuration is one");
  view.put(configurationKey, after);
  return { before, after };
}

/**
 * The command that ends all waits of the removed `node`. It is applied with the entry that removes the node, and again
 * with each later entry that the node had proposed before, because nothing else would end these waits.
 */
export function forgetting(node: NodeId): Command {
  return { kind: "forget", node, epoch: Number.MAX_SAFE_INTEGER };
}

/** The configuration with which a cluster begins, in which all members vote. It is empty on a node that joins. */
export function firstConfiguration(members: readonly Address[]): Configuration {
  return { members: members.map(({ id, peer, api }) => ({ id, voter: true, peer, api })), removed: [] };
}
