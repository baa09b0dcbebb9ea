/**
 * A fault is done to a cluster, held for a while, and undone. Undoing starts the nodes that are down, but does not wait
 * for them, because another fault may still prevent their start.
 */
import type { ChaosCluster } from "./cluster.ts";
import type { Clocks } from "./clocks.ts";
import type { Undo } from "./undo.ts";
import { ProxyNetwork } from "./network/proxy-network.ts";
import type { Random } from "../random.ts";

/** Two faults of one group never happen at the same time. */
export type Group = "process" | "network" | "disk" | "clock" | "failpoint" | "members";

/** What a fault can use and change. */
export interface Context {
  readonly cluster: ChaosCluster;
  readonly random: Random;
  /** Undefined: the clocks cannot be changed here. */
  readonly clocks: Clocks | undefined;
  /** The node whose data is on a small file system of its own, for disk-full. Undefined: none could be mounted. */
  readonly smallDisk: string | undefined;
  /** Records for the report what was done to which node. */
  readonly note: (what: string) => void;
}

export interface Fault {
  readonly name: string;
  readonly group: Group;
  /** How often it is chosen, relative to the other faults. */
  readonly weight: number;
  /** Time between doing and undoing. */
  readonly holdMs: readonly [min: number, max: number];
  /** Why the fault is not possible here; undefined: it is possible. */
  readonly missing?: (context: Context) => string | undefined;
  readonly inject: (context: Context) => Promise<Undo>;
}

/** Only for faults with `missing: needsProxies`. @throws Error on another kind of network */
export function proxies({ cluster }: Context): ProxyNetwork {
  if (!(cluster.network instanceof ProxyNetwork)) throw new Error("this fault needs proxies");
  return cluster.network;
}

export function needsProxies({ cluster }: Context): string | undefined {
  return cluster.network.kind === "proxies" ? undefined : "only proxies can do this";
}

/** A random node other than `not`; a running one if possible. */
export function someNode({ cluster, random }: Context, not?: string): string {
  const others = cluster.ids.filter((id) => id !== not);
  const running = others.filter((id) => cluster.isUp(id));
  return random.pick(running.length > 0 ? running : others);
}

/** A random node that may be removed: neither `not` nor the one with the small disk, which disk-full needs. */
export function removable({ cluster, random, smallDisk }: Context, not?: string): string {
  const others = cluster.ids.filter((id) => id !== smallDisk && id !== not);
  const running = others.filter((id) => cluster.isUp(id));
  return random.pick(running.length > 0 ? running : others);
}
