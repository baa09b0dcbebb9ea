/**
 * Opens a member in this process, with real storage below `root`, the links of a {@link Network}, and short timeouts.
 */
import { join } from "node:path";
import { pino } from "pino";
import { Registry } from "prom-client";
import type { NodeConfig } from "../../cluster/config.ts";
import { newestVersion } from "../../protocol/frozen/versions.ts";
import type { Replica } from "../../cluster/replica.ts";
import type { NodeHooks } from "../../cluster/assemble.ts";
import type { RestartingNode } from "../../cluster/restarting-node.ts";
import { serveNode } from "../../cluster/start.ts";
import { settings } from "./engine.ts";
import type { Network } from "./network.ts";

export interface LocalMember {
  readonly root: string;
  readonly network: Pick<Network, "open">;
  /** The first members of the cluster. */
  readonly ids: readonly string[];
  readonly onFatal: (error: unknown) => void;
  /** The node joins a cluster that already exists. */
  readonly join?: boolean;
  readonly onRemoved?: () => void;
  /** Replaces the default settings of {@link openMember}. */
  readonly config?: Partial<NodeConfig>;
  readonly hooks?: Partial<NodeHooks>;
}

/** Such a node installs no snapshots, so its replica never changes. */
export type LocalNode = RestartingNode & { readonly replica: Replica };

export const addressOf = (id: string) => ({ id, peer: `${id}:1`, api: `http://${id}` });

export async function openMember(id: string, options: LocalMember): Promise<LocalNode> {
  const { root, network, ids, onFatal, join: joins = false, onRemoved } = options;
  const config: NodeConfig = {
    ...{ id, clusterId: "c", dataDir: join(root, id), settings },
    members: joins ? [addressOf(id)] : ids.map(addressOf),
    ...{ join: joins, tickMs: 10, electionTicks: 20, heartbeatTicks: 2, requestTimeoutMs: 5000, leaderGraceMs: 2500 },
    ...{
      proposalsMax: 1000,
      proposalBytesMax: 1 << 24,
      waitsMax: 1000,
      eventsMax: 1000,
      clusterVersionMax: newestVersion,
    },
    ...{ logSegmentBytes: 1 << 20, logTailBytes: 1 << 20, overlayBytesMax: 1 << 20, diskFreeMin: 0 },
    callback: {
      ...{ slots: 0, timeoutMs: 1000, responseBytesMax: 1000, allow: [], secrets: [] },
      backoffMs: { first: 10, max: 100, factor: 2, jitter: 0 },
    },
    ...options.config,
  };
  const hooks = {
    ...{ version: "0", logger: pino({ level: "silent" }), registry: new Registry(), onFatal },
    render: () => Buffer.alloc(0),
    parseReturned: () => {
      throw new Error("there are no callbacks");
    },
    ...(onRemoved && { onRemoved }),
    ...options.hooks,
  };
  return (await serveNode(config, hooks, network.open)) as LocalNode;
}
