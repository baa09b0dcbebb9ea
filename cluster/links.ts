/**
 * What the members of a cluster say to each other, and the links that carry it. Production: peers/. The simulator has a network of
 * its own.
 */
import type { Address, Index, Message, NodeId, Role, Term } from "../raft/types.ts";
import type { ErrorCode } from "../protocol/errors.ts";
import type { WorkerHeartbeat } from "../protocol/http/worker-heartbeat.ts";

/**
 * Links to the other members. `send` never waits and never throws. If a link is down or its queue is full, the frame is lost: Raft repeats
 * its messages, and nodes send their commands again when `onLink` tells that the link is up.
 */
export interface Peers {
  send(to: NodeId, frame: Frame): void;
  /** Whether the link is up, as far as this node knows. */
  isUp(to: NodeId): boolean;
  /** The newest cluster version that a connected node agrees to. It is 0 if that node is not connected. */
  versionOf(id: NodeId): number;
  /** Keeps links to these members, without this node, and refuses connections of `removed` ones. */
  setMembers(members: readonly Address[], removed: readonly NodeId[]): void;
  /**
   * Reads the stream that `from` has at `path`, on a connection of its own.
   * @throws PullError, or the error of the connection, when it cannot be had or breaks off
   */
  pull(from: NodeId, path: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

/** Stands in for the links before they are open. It drops every frame, as a link that is down does. */
export const closedLinks: Omit<Peers, "close"> = {
  send: () => undefined,
  isUp: () => false,
  versionOf: () => 0,
  setMembers: () => undefined,
  pull: () => {
    throw new Error("the links to the other members are not open");
  },
};

/**
 * Lasting refusals. `removed`: the ID was removed from the cluster. `instance`: it belongs to another data directory.
 * `other data`: the refusing node has the data of another cluster of the same name.
 */
export const bans = ["removed", "instance", "other data"] as const;
export type Ban = (typeof bans)[number];

export interface PeersHandler {
  onFrame(from: NodeId, frame: Frame): void;
  /** The link to `to` was established, perhaps again: frames sent before may be lost. */
  onLink(to: NodeId): void;
  /** The address of `node` refuses connections: its process does not run. */
  onStopped(node: NodeId): void;
  /** `by` refuses this node, and another attempt will not help. */
  onBanned(by: NodeId, ban: Ban): void;
  /** The node at the address of `member` knows no cluster version that this node serves. */
  onTooOld(member: NodeId): void;
  /** `by` asks for the stream at `path`; undefined: there is none. */
  onPull(by: NodeId, path: string): AsyncIterable<Uint8Array> | undefined;
}

/** A message between nodes. Small ones have a connection of their own, so that they never wait behind entries. */
export type Frame =
  | { readonly kind: "raft"; readonly message: Message }
  /** Commands of `origin` for the leader of `term`; a leader of another term refuses them. */
  | {
      readonly kind: "forward";
      readonly origin: NodeId;
      readonly epoch: number;
      readonly term: Term;
      readonly proposals: readonly Forward[];
    }
  | ({ readonly kind: "refused" } & Refused)
  | ({ readonly kind: "snapshot" } & SnapshotNotice)
  /** Status of a node for `GET /cluster`. */
  | { readonly kind: "status"; readonly status: NodeStatus }
  /** These workers send their heartbeats to this node now. */
  | { readonly kind: "pulses"; readonly pulses: readonly WorkerHeartbeat[] }
  /**
   * Asks the leader to add or remove a member, or to transfer the leadership. `number` comes back with the response.
   */
  | { readonly kind: "ask"; readonly number: number; readonly request: MembershipRequest }
  | { readonly kind: "told"; readonly number: number; readonly answer: MembershipResponse };

/** A command on its way to the leader. `data` is the encoded entry, without its time stamp (cluster/codec.ts). */
export interface Forward {
  /** Number of the command at its origin; each is higher than the one before. */
  readonly seq: number;
  readonly data: Uint8Array;
}

/** The leader of `term` refused these commands. `epoch` is the start number of their origin. */
export interface Refused {
  readonly epoch: number;
  readonly term: Term;
  readonly seqs: readonly number[];
  /** `not_leader`: send it again to the new leader. All others are final: the command was not and will not be applied. */
  readonly reason: "not_leader" | "overloaded" | "disk_low" | "state_mismatch";
}

/** The leader refuses some commands for now. */
export interface Limit {
  readonly restriction: Restriction;
  readonly reason: FinalReason;
}

export type FinalReason = Exclude<Refused["reason"], "not_leader">;

/**
 * Which commands the leader refuses. `growth`: those that add a state, a channel or a value. `most`: all that do not
 * end something. `all`: all commands of clients.
 */
export const restrictions = ["growth", "most", "all"] as const;
export type Restriction = (typeof restrictions)[number];

/**
 * Tells apart clusters that people gave the same name. A part is empty until the node knows it.
 */
export interface ClusterMark {
  /** Hash of the IDs of the nodes that founded the cluster, and of their backup if they were restored. Unknown to a node that joined later. */
  readonly founders: string;
  /** Hash of the random seed that the first leader wrote into the log. */
  readonly seed: string;
}

/** Cluster versions (protocol/frozen/versions.ts). */
export interface Versions {
  /** As far as this node has applied the log. */
  readonly inForce: number;
  /** The newest one that this node agrees to. */
  readonly newest: number;
}

export interface NodeStatus extends HealthStatus {
  readonly id: NodeId;
  /** Random name of its data directory. */
  readonly instance: string;
  /** The instances of the other members that this node has met. */
  readonly instances: readonly (readonly [NodeId, string])[];
  readonly api: string;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | null;
  readonly lastIndex: Index;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  readonly flushedIndex: Index;
  readonly dbBytes: number;
  /** Wall clock when this was taken. */
  readonly atMs: number;
  readonly version: string;
  /** Absent: the cluster has no backup, or this member cannot make it. */
  readonly backup?: BackupStatus;
  /** Absent if the node has no access to stores. */
  readonly settings?: SettingsStatus;
}

/** How a member stands to the settings of the cluster (settings/). A string is empty if there is nothing to tell. */
export interface SettingsStatus {
  /** The names of the objects with which it proves that it sees the stores. */
  readonly backupProof: string;
  readonly valuesProof: string;
  /** The identity of the key with which it encrypts the backup. */
  readonly keyId: string;
  /** Its flags whose values an admin has replaced, for people. */
  readonly outdated: string;
}

/** A member's part in the continuous backup. */
export interface BackupStatus {
  readonly url: string;
  readonly isEncrypted: boolean;
  /** Whether this is the member that uploads. The others have zeros and no problem. */
  readonly isUploading: boolean;
  /** The last entry that a restore reaches; 0 if that is not known, or the backup waits for a snapshot. */
  readonly index: Index;
  /** The age of the oldest entry that a restore would lack. */
  readonly lagMs: number;
  /** Why the last attempt failed, for people. Empty if it did not. */
  readonly problem: string;
}

export const snapshotSteps = ["offer", "wanted", "done", "failed"] as const;

/**
 * `offer`: the leader of `term` has a snapshot ready; repeated until the member fetches it. `wanted`: a member has lost its records and
 * needs a snapshot of at least `index`. `done`, `failed`: the transfer ended.
 */
export interface SnapshotNotice {
  readonly step: (typeof snapshotSteps)[number];
  /** The ID of the transfer. It is empty if there is none yet. */
  readonly id: string;
  readonly term: Term;
  readonly index: Index;
  readonly lastTerm: Term;
}

export const snapshotPath = "/snapshot";

/** Path of the records after the key `after`. */
export function pathOf(id: string, after: string): string {
  return `${snapshotPath}?id=${encodeURIComponent(id)}&after=${Buffer.from(after).toString("base64url")}`;
}

/** Undefined: {@link pathOf} did not write it. */
export function parsePath(path: string): { readonly id: string; readonly after: string } | undefined {
  const match = /^\/snapshot\?id=([A-Za-z0-9-]{1,64})&after=([A-Za-z0-9_-]{0,8192})$/.exec(path);
  const [, id, after] = match ?? [];
  if (id === undefined || after === undefined) return undefined;
  return { id, after: Buffer.from(after, "base64url").toString() };
}

export type SendNotice = (to: NodeId, notice: SnapshotNotice) => void;

/** The part of a node's status that tells whether it is well. */
export interface HealthStatus {
  readonly alarms: readonly Alarm[];
  /** Absent: not watched, or not known yet. */
  readonly diskFreeBytes?: number;
  readonly stateHash?: StateMark;
  /** Fingerprint of the tokens in use. Absent: no tokens, or status format 1. */
  readonly tokens?: string;
}

/** The hash of all records at an index. */
export interface StateMark {
  readonly index: Index;
  readonly hash: string;
}

export const alarmKinds = [
  "disk_low",
  "disk_critical",
  "state_mismatch",
  "store_damaged",
  "clock_skew",
  // This node never raises it, but it has its number on the wire.
  "open",
  // From status format 2 on.
  "bad_file",
  "tokens_differ",
  // From status format 3 on.
  "backup_behind",
  "store_failing",
  "settings_differ",
  "stores_differ",
] as const;

export type AlarmKind = (typeof alarmKinds)[number];

export interface Alarm {
  readonly kind: AlarmKind;
  /** Wall clock when it was raised. */
  readonly sinceMs: number;
  /** A description for people. */
  readonly about: string;
}

export type MembershipRequest =
  | ({ readonly kind: "add" } & Address)
  | { readonly kind: "remove"; readonly id: NodeId }
  | { readonly kind: "transfer"; readonly id: NodeId }
  /** Gives a member other addresses. */
  | ({ readonly kind: "move" } & Address);

export type MembershipResponse =
  /** `changed` is false if the members were already as requested. */
  | { readonly ok: true; readonly index: Index; readonly changed: boolean }
  /** `again`: the outcome is not known, or another node leads; the request can be repeated. */
  | { readonly ok: false; readonly code: "again" | RefusalCode; readonly message: string };

export const refusalCodes = ["exists", "not_found", "busy", "not_ready", "too_many"] as const satisfies ErrorCode[];

export type RefusalCode = (typeof refusalCodes)[number];
