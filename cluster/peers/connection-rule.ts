/**
 * Decides which nodes may connect to this one, and to which nodes it keeps links.
 *
 * A member may connect if it still has the data directory that this node met first. Another node of the cluster may
 * connect as a guest: the configuration here may be older than the one that added it.
 *
 * This file uses no sockets and no clock, so the networks of the tests and of the simulator follow the same rule.
 */
import { oldestVersion } from "../../protocol/frozen/versions.ts";
import type { NodeId } from "../../raft/types.ts";
import type { Instances } from "../disk/instances.ts";
import type { Ban, ClusterMark, Versions } from "../links.ts";

/** The fields that a node sends when it connects. A missing or unreadable field is an empty string or 0. */
export interface Greeting {
  /** The name of the cluster, chosen by people. */
  readonly clusterId: string;
  readonly mark: ClusterMark;
  readonly from: NodeId;
  /** The node that it wants to reach. */
  readonly to: NodeId;
  /** ID of its data directory. */
  readonly instance: string;
  /** Number of this start of the node. It grows with each start. */
  readonly epoch: number;
  /** The newest cluster version that the node supports. */
  readonly version: number;
  /** The `host:port` at which the node listens. This node responds there, even if it does not know the caller yet. */
  readonly peer: string;
}

export type Refusal =
  | Ban
  | "other cluster"
  | "other founders"
  | "other instance"
  | "too old"
  | "other node"
  | "no name"
  | "itself"
  | "no instance"
  | "stranger"
  | "no epoch"
  | "earlier start";

const guestsMax = 16;

export interface ConnectionRuleOptions {
  readonly clusterId: string;
  /** The mark of this node's cluster, as far as it is known now. */
  readonly mark: () => ClusterMark;
  readonly versions: () => Versions;
  readonly self: NodeId;
  readonly instances: Instances;
}

export class ConnectionRule {
  readonly #clusterId: string;
  readonly #mark: () => ClusterMark;
  readonly #inForce: () => number;
  readonly #self: NodeId;
  readonly #instances: Instances;
  #members: ReadonlySet<NodeId> = new Set();
  #removed: ReadonlySet<NodeId> = new Set();
  /** Connected nodes, each with the instance that it named. */
  readonly #callers = new Map<NodeId, string>();
  /** The address at which each connected node says that it listens. */
  readonly #addresses = new Map<NodeId, string>();
  /** The latest start of each node that connected. Those of members are kept after they disconnect. */
  readonly #epochs = new Map<NodeId, number>();
  /** The newest cluster version that each connected node supports. */
  readonly #versions = new Map<NodeId, number>();

  constructor({ clusterId, mark, versions, self, instances }: ConnectionRuleOptions) {
    this.#clusterId = clusterId;
    this.#mark = mark;
    this.#inForce = () => Math.max(oldestVersion, versions().inForce);
    this.#self = self;
    this.#instances = instances;
  }

  setMembers(members: readonly NodeId[], removed: readonly NodeId[]): void {
    this.#members = new Set(members.filter((id) => id !== this.#self));
    this.#removed = new Set(removed);
    this.#instances.forget(removed);
    for (const id of this.#members) {
      const instance = this.#callers.get(id);
      if (instance !== undefined) this.#instances.meet(id, instance);
    }
  }

  /** Why the sender of this greeting may not connect; undefined: it may. */
  refusalOf({ clusterId, mark, from, to, instance, epoch, peer, version }: Greeting): Refusal | undefined {
    if (clusterId !== this.#clusterId) return "other cluster";
    if (to !== this.#self) return "other node";
    const own = this.#mark();
    if (!isSameCluster(mark, own)) return own.seed === "" ? "other founders" : "other data";
    if (from === "") return "no name";
    if (from === this.#self) return "itself";
    if (this.#removed.has(from)) return "removed";
    if (version < this.#inForce()) return "too old";
    if (instance === "") return "no instance";
    // A node without data must not ban one with data: the directory that it met first may have been an empty one.
    if ((this.#instances.get(from) ?? instance) !== instance)
      return own.seed === "" && mark.seed !== "" ? "other instance" : "instance";
    if (!this.#members.has(from) && (peer === "" || this.#guests() >= guestsMax)) return "stranger";
    if (epoch === 0) return "no epoch";
    // An earlier run of a node must not speak for the later one.
    if (epoch < this.epochOf(from)) return "earlier start";
    return undefined;
  }

  /** Notes that the sender of this greeting has connected. */
  connected({ from, instance, epoch, peer, version }: Omit<Greeting, "clusterId" | "mark" | "to">): void {
    if (peer !== "") this.#addresses.set(from, peer);
    this.#callers.set(from, instance);
    this.#epochs.set(from, epoch);
    this.#versions.set(from, version);
    if (this.#members.has(from)) this.#instances.meet(from, instance);
  }

  /** The last connection of `id` to this node has ended. */
  disconnected(id: NodeId): void {
    this.#callers.delete(id);
    this.#versions.delete(id);
    if (this.#members.has(id)) return;
    this.#epochs.delete(id);
    this.#addresses.delete(id);
  }

  isMember(id: NodeId): boolean {
    return this.#members.has(id);
  }

  /** Whether this node keeps links to `id`: a member, or a guest, which needs responses. */
  keepsLinksTo(id: NodeId): boolean {
    return this.#members.has(id) || this.#callers.has(id);
  }

  /**
   * Whether the node that responded as `id` is the one that this node wants to reach. The first instance of a member is
   * stored permanently. That of a guest is not, because a later member may get the same ID.
   */
  recognises(id: NodeId, { instance, version }: Pick<Greeting, "instance" | "version">): boolean {
    if (version < this.#inForce()) return false;
    if (this.#members.has(id)) return this.#instances.meet(id, instance);
    return (this.#instances.get(id) ?? this.#callers.get(id) ?? instance) === instance;
  }

  /** The address that the node has named. Undefined if it has not connected or did not name one. */
  addressOf(id: NodeId): string | undefined {
    return this.#addresses.get(id);
  }

  /** The newest cluster version that the node supports, or 0 if it is not connected. */
  versionOf(id: NodeId): number {
    return this.#versions.get(id) ?? 0;
  }

  /** Connected nodes that would be refused now: the cluster version has risen, or a directory turned out to be a copy. */
  get unwanted(): readonly NodeId[] {
    const isUnwanted = ([id, instance]: readonly [NodeId, string]) =>
      this.versionOf(id) < this.#inForce() || (this.#instances.get(id) ?? instance) !== instance;
    return [...this.#callers].filter(isUnwanted).map(([id]) => id);
  }

  /** Latest start of a node that connected; 0 if none is known. */
  epochOf(id: NodeId): number {
    return this.#epochs.get(id) ?? 0;
  }

  #guests(): number {
    return [...this.#callers.keys()].filter((id) => !this.#members.has(id)).length;
  }
}

/**
 * If both nodes know the seed, it decides. Before that, nodes belong together if they were started with the same
 * members.
 */
function isSameCluster(a: ClusterMark, b: ClusterMark): boolean {
  if (a.seed !== "" && b.seed !== "") return a.seed === b.seed;
  return a.founders === "" || b.founders === "" || a.founders === b.founders;
}
