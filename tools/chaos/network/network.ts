/**
 * The network of a run: the addresses of its nodes, and how to break the links between them. There are two kinds:
 * proxies in this process (proxy-network.ts), and network namespaces of the kernel (namespace-network.ts).
 */
import type { ClusterMember } from "../../../src/cli/local/cluster-file.ts";
import type { Undo } from "../undo.ts";

/** The addresses of a node, and how to start it there. */
export interface NodeAddresses {
  /** The addresses that the other nodes use. */
  readonly member: ClusterMember;
  /** More flags for the node. */
  readonly flags: readonly string[];
  /** A command that runs the node's command, such as `nsenter`. */
  readonly prefix: readonly string[];
  /** Base URL of the API for the clients of the run. */
  readonly clientApi: string;
}

export interface Network {
  readonly kind: "proxies" | "namespaces";
  /** Reserves addresses for one more node. */
  place(id: string): Promise<NodeAddresses>;
  /** The address of this process for callbacks of the nodes. */
  readonly callbackHost: string;
  /** The address range to which nodes may send callbacks. */
  readonly callbackAllow: string;
  /** Cuts every link between a node of `some` and a node of `others`. Clients still reach all of them. */
  cut(some: readonly string[], others: readonly string[]): Promise<Undo>;
  /** Drops what `from` sends to `to`, but not what `to` sends to `from`. */
  cutOneWay(from: string, to: string): Promise<Undo>;
  /** Cuts the node off from all others and from its clients. */
  unplug(id: string): Promise<Undo>;
  close(): Promise<void>;
}
