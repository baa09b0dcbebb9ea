/**
 * What makes a cluster more than its name, which people may give to two clusters. Both parts follow from the identity and the
 * records of a node. In a restored cluster both depend on the backup, so nodes of different backups refuse each other.
 */
import { createHash } from "node:crypto";
import { keys } from "../../select/keys.ts";
import type { Meta } from "../../select/types.ts";
import type { Identity } from "../disk/identity.ts";
import type { ClusterMark } from "../links.ts";
import type { Store } from "../storage.ts";

export function markOf(identity: Identity, store: Pick<Store, "get">): ClusterMark {
  const ids = identity.members.map(({ id }) => id).sort();
  const founders = ids.length === 0 ? "" : hash(JSON.stringify(ids) + (identity.restored?.backup ?? ""));
  return { founders, seed: identity.seed ?? seedOf(store) };
}

/** Hash of the seed in the records; empty if they have none yet. */
export function seedOf(store: Pick<Store, "get">): string {
  const seed = (store.get(keys.meta) as Meta | undefined)?.seed;
  return seed === undefined ? "" : hash(seed);
}

function hash(content: string | Uint8Array): string {
  return createHash("sha256").update(content).digest("hex").slice(0, 16);
}
