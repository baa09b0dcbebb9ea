/**
 * Compares `--members` with the members that a data directory knows. The flag makes a cluster only at the first start.
 * People change it later to add a node or to correct an address, and have to be told how to do that instead.
 */
import type { Address, Configuration, NodeId } from "../../raft/types.ts";

export interface Contradiction {
  /** The node would continue as a cluster of its own, apart from the one that the flag describes. */
  readonly isFatal: boolean;
  readonly message: string;
}

export interface KnownMembers {
  readonly self: NodeId;
  readonly dataDir: string;
  /** What the flag says. */
  readonly flag: readonly Address[];
  /** The members with which the cluster began. Empty if this node joined it. */
  readonly founders: readonly Address[];
  /** The configuration after the last change that this node has applied. */
  readonly configuration: Configuration;
}

/** Without `--members` a node gets port 0 as its own address: others cannot reach it there. */
export function hasAddress({ peer }: Address): boolean {
  return !peer.endsWith(":0");
}

/** Returns undefined if the flag says nothing new. A list from before a change of the members is no contradiction. */
export function contradictionOf({
  self,
  dataDir,
  flag,
  founders,
  configuration,
}: KnownMembers): Contradiction | undefined {
  const { members, removed } = configuration;
  const strangers = flag.filter(
    ({ id }) => !removed.includes(id) && ![...members, ...founders].some((known) => known.id === id),
  );
  if (strangers.length > 0) {
    const names = strangers.map(({ id }) => id).join(", ");
    const known = members.map(({ id }) => id).join(", ");
    const [first] = strangers;
    const own = members.find(({ id }) => id === self);
    const add = `curl -X POST ${own?.api ?? "URL"}/cluster/members -H content-type:application/json -d '${JSON.stringify({ ID: first?.id, Peer: first?.peer, API: first?.api })}'`;
    const message =
      `--members names ${names}, but the cluster in ${dataDir} consists of ${known}: the flag does not add nodes. ` +
      `Start this node with the members of its cluster, start each new node with --join and an empty --data-dir, then add it: ${add}`;
    return { isFatal: members.length === 1 && members[0]?.id === self, message };
  }
  const moved = flag.filter(hasAddress).flatMap(({ id, peer }) => {
    const known = members.find((member) => member.id === id);
    return known === undefined || known.peer === peer ? [] : [`${id} at ${peer} instead of ${known.peer}`];
  });
  if (moved.length === 0) return undefined;
  const message =
    `--members has ${moved.join(", ")}. The members have changed since the first start, so the addresses in the log count; ` +
    `a node that is not found there is tried where it says that it listens`;
  return { isFatal: false, message };
}
