/**
 * The bodies of responses, as types. Their schemas are generated from these types: see api/contract.ts.
 *
 * Users of the SDK and readers of /openapi.json see the comments. Times are unix milliseconds.
 */
import type { HoldOut } from "./holds.ts";
import type { ErrorCode } from "../errors.ts";
import type { CallbackBody } from "./requests.ts";

/** Any JSON value. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/**
 * A state is `waiting` for a result, `pending` with one, or `running` with a lease. Without selects it is `done` or
 * `failed`.
 * @jsonType string
 */
export type Status = "waiting" | "pending" | "running" | "done" | "failed" | "paused";

// --------------------------------------------------------------------------------------------------------- states

/** The result of a select. */
export interface ResultOut {
  readonly Select: string;
  /** The position of the case that was chosen. */
  readonly Case: number;
  readonly Op: 1 | 2 | 3 | 4 | 5;
  /** @jsonType ["string", "number", "null"] */
  readonly Chan?: string | number | null;
  /**
   * The value that a receive has got. For a take, this is the time at which it has got its places, `"dropped"` or
   * `"replaced"`.
   */
  readonly Data?: Json;
  readonly Ok: boolean;
  /** A receive from a closed and empty channel. */
  readonly Closed?: boolean;
  /** A send to a closed channel. */
  readonly Error?: "closed";
  /**
   * Only a value that a run has received at a shared channel has this field. It is the ID of the sender, or null for a
   * plain request.
   * @jsonAnyOf
   */
  readonly From?: string | null;
  /** No lease has shown this value, so it returns to its channel if the run is interrupted or paused. */
  readonly Returnable?: true;
  /** A commit has stored what the code did with this value. */
  readonly Seen?: true;
  /** The sender gets its receipt when a commit has seen this value. For a listed value, it has got the error `unread`. */
  readonly OwesReceipt?: true;
  /** The channel for the receipt of a send that has succeeded. */
  readonly Receipt?: string;
  readonly At: number;
  /** The log index at which the case was chosen. */
  readonly Index: number;
}

/** One case of a select. Absolute times replace `After`. */
export interface CaseOut {
  readonly Op: 1 | 2 | 3 | 4 | 5;
  /** @jsonType ["string", "number", "null"] */
  readonly Chan?: string | number | null;
  readonly Data?: Json;
  readonly Receipt?: string;
  readonly At?: number;
  readonly NotBefore?: number;
  readonly Needs?: readonly NeedOut[];
  readonly As?: string;
  readonly Evict?: { readonly Chan: string; readonly Value: Json };
  readonly Revocable?: true;
}

/** The value of a limit: `Count` at once, or `Count` in each period. */
export interface BoundOut {
  /** `null`: there is no limit. */
  readonly Count: number | null;
  /**
   * In seconds.
   * @jsonType number
   */
  readonly Period?: number;
}

/** The value of a state that is a limit. */
export interface LimitTraitOut extends BoundOut {
  /** Keys with a value of their own. */
  readonly Keys?: { readonly [key: string]: BoundOut };
}

/** What a take needs of one limit. */
export interface NeedOut {
  readonly Limit: string;
  readonly Key?: string;
  readonly Weight?: number;
  readonly Full?: "drop" | "replace";
  readonly Default?: BoundOut;
}

/** A part of a limit that a state holds. */
export interface PlaceOut {
  readonly As: string;
  readonly Limit: string;
  readonly Key?: string;
  readonly Weight: number;
  /** The limit was lowered after the take, and no longer has room for this place. Free it, and take it again. */
  readonly Stale?: true;
}

/** A select of a state. It has a `Result` once a case was chosen. */
export interface SelectOut {
  readonly ID: string;
  readonly Cases: readonly CaseOut[];
  readonly Choice: "random" | "order";
  readonly Result?: ResultOut;
}

/** A lease: its lock, and the time at which it ends. */
export interface LeaseOut {
  readonly Lock: string;
  readonly LockUntil: number;
  /** An operator holds the state. Finish and store the work that has begun, begin no other, and release the lease. */
  readonly Held?: true;
}

/** A page of the leases of one worker. */
export interface LeasesOut {
  readonly Leases: readonly (LeaseOut & { readonly ID: string })[];
  readonly Cursor: string | null;
}

/** A state. A delivered state also has `Lock`, `LockUntil` and `Attempt`. */
export interface StateOut extends Partial<LeaseOut> {
  readonly ID: string;
  readonly Data?: Json;
  /** Only after a commit with `Brief`: the state has the `Data` of that commit, which the delivery leaves out. */
  readonly SameData?: true;
  readonly Selects: readonly SelectOut[];
  /** The results in the order in which the selects were decided, without those that are processed. */
  readonly Results: readonly ResultOut[];
  readonly Callback?: CallbackBody;
  /** @jsonType object */
  readonly Vars?: { readonly [key: string]: Json };
  readonly Labels?: { readonly [name: string]: string };
  /** Absent if the priority is 0. */
  readonly Priority?: number;
  /** Only if the state has a limit of its own. */
  readonly AttemptsMax?: number;
  /** The number of entries in the state's journal, if it has one. */
  readonly JournalLength?: number;
  /** This ID changes when entries of the journal are dropped. */
  readonly JournalID?: number;
  readonly Status: Status;
  /** The version grows by one with each log entry that changes the state. */
  readonly Version: number;
  readonly CreatedAt: number;
  readonly UpdatedAt: number;
  /** The `Reason` of the pause, `attempts`, or `callback` after the status 410. */
  readonly PausedReason?: string;
  /** Why the last attempt has failed. */
  readonly LastError?: string;
  readonly LastErrorAt?: number;
  /** When a callback that failed is repeated. */
  readonly NextCallAt?: number;
  /** What the last holder sent with its heartbeats. */
  readonly LastDetails?: Json;
  /** Only with `?holder=true`, while somebody holds the lease. `Details` are those of its last heartbeat. */
  readonly Holder?: { readonly Details: Json };
  /** The number of this delivery since the last commit. */
  readonly Attempt?: number;
  /**
   * This number tells apart the states that have this ID one after the other. Every new state has it.
   */
  readonly Life?: number;
  /** Channels that close when the state ends or is deleted. Most deliveries lack this field. */
  readonly AtEnd?: readonly { readonly Chan: string; readonly Value: Json }[];
  /** The select whose result ends a pause. Most deliveries lack this field. */
  readonly ResumeOn?: string;
  /** The state is a limit. */
  readonly Limit?: LimitTraitOut;
  /** The places that the state holds at limits. */
  readonly Places?: readonly PlaceOut[];
  /**
   * Values that have left a shared channel for this run, and that no code has dealt with. Those of an earlier run with
   * its ID have an empty `Select`. Retention does not delete such a state. Deliveries lack this field.
   */
  readonly Unread?: readonly ResultOut[];
}

/** A page of the journal of a state. */
export interface JournalOut {
  readonly ID: string;
  readonly From: number;
  readonly Entries: readonly Json[];
  readonly JournalLength: number;
  readonly JournalID: number;
  readonly Version: number;
}

/** A page of the values in the buffer of a channel. */
export interface BufferOut {
  readonly Entries: readonly Json[];
  /** How many values the buffer has. */
  readonly Values: number;
}

/** How many states pass a filter. */
export interface CountsOut {
  readonly Counts: { readonly [S in Status]: number };
  /** False if a limit ended the count, so that there may be more. */
  readonly Complete: boolean;
  /** The last 60 minutes, the oldest first. Only for all states, a namespace or a type. */
  readonly Minutes?: readonly MinuteOut[];
}

/** How many of the existing states were created, and how many ended, in the minute from `At`. */
export interface MinuteOut {
  readonly At: number;
  readonly Started: number;
  readonly Ended: number;
}

/**
 * A page of states.
 * @jsonFirst States Cursor
 */
export interface StatesOut extends Partial<CountsOut> {
  readonly States: readonly StateOut[];
  readonly Cursor: string | null;
}

/** The response to a change of a state. */
export interface StateAnswerOut {
  readonly ID: string;
  readonly Status: Status;
  readonly Version: number;
}

/** Repeat the request with the cursor until it is null. */
export interface ResumedOut {
  readonly Resumed: number;
  readonly Cursor: string | null;
}

/** What became of a state that was to be created: it is new, or its ID existed. */
export type SpawnedOut = StateAnswerOut | { readonly ID: string; readonly Code: "exists" };

/**
 * The response to a PUT or PATCH of a state.
 * @jsonFirst ID Status Version CreatedAt UpdatedAt JournalLength
 */
export interface PutAnswerOut extends StateAnswerOut, Partial<LeaseOut> {
  readonly CreatedAt: number;
  readonly UpdatedAt: number;
  /** The number of entries in the state's journal, if it has one. */
  readonly JournalLength?: number;
  readonly Attempt?: number;
  readonly Spawned?: readonly SpawnedOut[];
  readonly Life?: number;
  /** With `Send`: whether the request has created the state. A repetition gets the same value. */
  readonly Created?: boolean;
}

// ------------------------------------------------------------------------------------------------------- channels

/** A channel: its buffer, how many wait, whether it is closed. */
export interface ChannelOut {
  readonly Chan: string;
  readonly Buffer: number;
  /** How many values are in the buffer. */
  readonly Values: number;
  readonly Senders: number;
  readonly Receivers: number;
  readonly Closed: boolean;
  readonly ClosedAt?: number;
  /** Only with `?value=true`: the value with which it was closed. */
  readonly Value?: Json;
  /** Since when the oldest sender or receiver waits. */
  readonly OldestWaiter: number | null;
  /** The IDs of the states that own the channel, if the token may read them. It is deleted with the last owner. */
  readonly Owners?: readonly string[];
}

/** Repeat the request with the cursor until it is null. */
export interface ChannelsDeletedOut {
  readonly Deleted: number;
  readonly Cursor: string | null;
}

/** A page of channels. */
export interface ChannelsOut {
  readonly Channels: readonly ChannelOut[];
  readonly Cursor: string | null;
}

// --------------------------------------------------------------------------------------------------------- events

/** A change of a state or channel, at a log index. */
export interface EventOut {
  readonly Index: number;
  readonly At: number;
  /** @jsonType string */
  readonly Type:
    | "state.created"
    | "state.resolved"
    | "state.handed_out"
    | "state.put_back"
    | "state.changed"
    | "state.released"
    | "state.paused"
    | "state.resumed"
    | "state.deleted"
    | "chan.made"
    | "chan.closed"
    | "chan.deleted";
  readonly ID?: string;
  readonly Chan?: string;
  readonly Status?: Status;
  readonly Version?: number;
}

/** A page of events. */
export interface EventsOut {
  readonly Events: readonly EventOut[];
}

// ----------------------------------------------------------------------------------------------------- operations

/** A problem of a node. The kinds: docs/operations.md. */
export interface AlarmOut {
  readonly Kind: string;
  readonly Since: number;
  readonly About: string;
}

/** A member of the cluster, as the node that responds knows it. */
export interface NodeOut {
  readonly ID: string;
  readonly Address: string;
  /** Where the other members reach it. */
  readonly Peer: string;
  /**
   * `learner`: it catches up and does not vote yet.
   * @jsonType string
   */
  readonly Role: "leader" | "follower" | "candidate" | "preCandidate" | "learner";
  readonly Voter: boolean;
  /** Random name of its data directory; empty if the node has never been heard of. */
  readonly Instance: string;
  readonly Term: number;
  readonly Leader: string | null;
  readonly LastIndex: number;
  readonly CommitIndex: number;
  readonly AppliedIndex: number;
  readonly FlushedIndex: number;
  /** @jsonType number */
  readonly LagMs: number;
  readonly DBBytes: number;
  /** @jsonType number */
  readonly ClockSkewMs: number;
  readonly Reachable: boolean;
  readonly At: number;
  readonly Version: string;
  readonly StateHash?: { readonly Index: number; readonly Hash: string };
  /** Bytes that may still be written to the disk with the data directory. */
  readonly DiskFreeBytes?: number;
  readonly Alarms: readonly AlarmOut[];
  /** Describes its flags whose values `slct config set` has replaced. They have no effect. */
  readonly OutdatedFlags?: string;
}

/** The continuous backup, as the member that uploads it reports. */
export interface BackupOut {
  readonly URL: string;
  /** The member that uploads, normally the leader. */
  readonly Node: string;
  readonly Encrypted: boolean;
  /** The last entry that a restore reaches. 0 while that is not known, or the backup waits for a snapshot. */
  readonly Index: number;
  /** The age of the oldest entry that a restore would lack. */
  readonly LagMs: number;
  /** Why the last attempt to upload or to delete failed. */
  readonly Problem?: string;
}

/** The cluster and its members. */
export interface ClusterOut {
  readonly ID: string;
  /** The version of the formats that members write: see docs/upgrades.md. */
  readonly ClusterVersion: number;
  readonly Nodes: readonly NodeOut[];
  /** IDs of former members, which cannot be used again. */
  readonly Removed: readonly string[];
  /** A change of the members is not committed yet. */
  readonly Changing: boolean;
  /** Absent if no reachable member uploads a continuous backup. */
  readonly Backup?: BackupOut;
  /** Absent if nothing is held. */
  readonly Holds?: readonly HoldOut[];
}

/**
 * An error as in RFC 9457. Some codes add fields: `reason`, `Version`, `LockUntil`, `Selects`, `Result`.
 * @jsonType object
 */
export interface ProblemOut {
  /** @format uri-reference */
  readonly type: string;
  readonly title: string;
  readonly status: number;
  /** @jsonType string */
  readonly code: ErrorCode;
  readonly detail?: string;
  readonly instance?: string;
  /** Why there is no lock, what exists, or `stopping` if a node that stops has ended a wait. */
  readonly reason?: string;
  readonly [member: string]: unknown;
}
