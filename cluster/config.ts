/**
 * The configuration of a node. src/node/config/config.ts parses and checks it.
 */
import type { SettingKey } from "../protocol/http/config.ts";
import type { NodeId, Address, RaftOptions } from "../raft/types.ts";
import type { Settings } from "../select/types.ts";

export interface NodeConfig {
  readonly id: NodeId;
  readonly clusterId: string;
  readonly dataDir: string;
  /** This node, and at the first start of a cluster its other members. Later starts ignore the others. */
  readonly members: readonly Address[];
  /** Whether this node joins an existing cluster. It counts only at the first start. */
  readonly join: boolean;
  /** How many of `members` must meet to found the cluster (members/founding.ts). Default: a majority. */
  readonly founding?: "majority" | "all";
  /** `host:port` on which this node listens for the others, if they dial another address. */
  readonly peerListen?: string | undefined;
  /** The keys that the nodes of this cluster share (peers/keys.ts). Absent: the links between them are not encrypted. */
  readonly peerKeyFile?: string | undefined;
  /** `allow`: links to nodes without a key are not encrypted. `require`: there are no such links. */
  readonly peerTls?: "allow" | "require";
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  /** Longest time for a request, without the time that it asked to wait. Then 504. */
  readonly requestTimeoutMs: number;
  /** After so long without a leader, requests are refused at once with `no_leader`. */
  readonly leaderGraceMs: number;
  /**
   * The most proposals of this node without a response, in number and in bytes. Further requests get 503 `overloaded`.
   */
  readonly proposalsMax: number;
  readonly proposalBytesMax: number;
  /** The most requests that wait at this node: polls, plain requests and watches. Further ones get 503 `overloaded`. */
  readonly waitsMax: number;
  /** The settings of a cluster that this node founds, without its stores. The records have those in force. */
  readonly settings: Settings;
  /** Absent: the node has no flags, and accepts all settings of its cluster. */
  readonly given?: Given;
  /** The node is that of a program, whose options replace the settings at each start. */
  readonly isEmbedded?: boolean;
  /** The newest cluster version that this node agrees to (protocol/frozen/versions.ts). */
  readonly clusterVersionMax: number;
  readonly callback: CallbackConfig;
  readonly logSegmentBytes: number;
  /** How much old log is kept. A member that is behind by less catches up from the log, otherwise from a snapshot. */
  readonly logTailBytes: number;
  /** Changed records are written to LevelDB when they have about this many bytes. */
  readonly overlayBytesMax: number;
  /** With less free disk space, commands that need room are refused; 0: not watched. */
  readonly diskFreeMin: number;
  /** Events kept in memory for the feed. */
  readonly eventsMax: number;
}

/** The settings that a node has as flags. An empty string stands for no store, or no key. */
export type Given = Partial<Pick<Settings, SettingKey>>;

export interface CallbackConfig {
  /** Calls of this node in flight at once; 0 turns the dispatcher off. */
  readonly slots: number;
  /** The most of those calls to one URL. Default: as many as leave room for others. */
  readonly urlSlots?: number;
  /** Deadline of one call; shorter than the lease. */
  readonly timeoutMs: number;
  readonly responseBytesMax: number;
  /** Hosts, IPs or CIDR networks that may be called although they are private (`127.0.0.0/8`, `::1`, `hooks.internal`). */
  readonly allow: readonly string[];
  /** The signing keys, as `whsec_<base64>`. A call has one signature for each key, so receivers can change theirs. */
  readonly secrets: readonly string[];
  readonly backoffMs: {
    readonly first: number;
    readonly max: number;
    readonly factor: number;
    readonly jitter: number;
  };
}

/** Limits of the consensus core, which tests and the simulator change. */
export type RaftLimits = Pick<
  RaftOptions,
  "appendBytesMax" | "inflightMax" | "inflightBytesMax" | "uncommittedBytesMax" | "preVote" | "checkQuorum"
>;

export const raftLimits: RaftLimits = {
  appendBytesMax: 1024 * 1024,
  inflightMax: 64,
  // Less than the queue of a peer link holds: otherwise a slow follower would break its own link.
  inflightBytesMax: 16 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  preVote: true,
  checkQuorum: true,
};
