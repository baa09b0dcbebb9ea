/**
 * The types of the select engine: cases, selects, and the records in the store. All is immutable data: a refused entry is
 * undone by dropping its writes. Times are unix ms of *log time*, which the leader stamps on the entry.
 */

export type StateId = string;
/** This stands for the ID of a state if the other side of a handover is a plain request. */
export const plainRequest = "";
export type ChanId = string;
/** Chosen by the client, unique within one state. */
export type SelectId = string;
/** JSON text in UTF-8, without white space outside strings. Absent data is JSON `null`. */
export type Raw = Uint8Array;

/**
 * How the client wrote a time case. The case is unchanged if the client sends it again as written, or as a response
 * showed it.
 */
export type TimeForm =
  | { readonly kind: "at" }
  | { readonly kind: "after"; readonly afterMs: number }
  | { readonly kind: "chan"; readonly chan: string | number };

export type Case =
  /** `chan: null` is Go's nil channel: never ready. Before `notBeforeMs` the case takes no part. */
  | { readonly op: "recv"; readonly chan: ChanId | null; readonly notBeforeMs?: number }
  | {
      readonly op: "send";
      readonly chan: ChanId | null;
      readonly data?: Raw;
      readonly notBeforeMs?: number;
      /** The engine closes this channel with the ID of the receiver (handover/receipts.ts). */
      readonly receipt?: ChanId;
    }
  | { readonly op: "time"; readonly deadlineMs: number; readonly form: TimeForm }
  | { readonly op: "default" }
  | Take;

/** Gets places at several limits, all or none (limits/). */
export interface Take {
  readonly op: "take";
  readonly needs: readonly Need[];
  /** The name of its places. Absent: the ID of its select. */
  readonly as?: string;
  /** The engine closes this channel to replace the holder. */
  readonly evict?: Closing;
  /** The state loses these places if it is paused or released before its first commit with them. */
  readonly isRevocable?: true;
  readonly notBeforeMs?: number;
}

/** A limit's value: `count` at once, or `count` in each period. A count of null means that there is no limit. */
export interface Bound {
  readonly count: number | null;
  readonly periodMs?: number;
}

/** The trait of a state that is a limit. Each key has its own sums, and some have a value of their own. */
export interface Limit extends Bound {
  readonly keys?: readonly (readonly [key: string, Bound])[];
}

/** What a take needs of one limit. */
export interface Need {
  readonly limit: StateId;
  readonly key?: string;
  /** Absent: 1. */
  readonly weight?: number;
  /** Absent: the take waits at a full limit. */
  readonly full?: "drop" | "replace";
  /** The value of the limit while no state defines it. */
  readonly fallback?: Bound;
}

/** A part of a limit that a state holds. */
export interface Place extends Pick<Need, "limit" | "key" | "weight">, Pick<Take, "evict" | "isRevocable"> {
  readonly as: string;
  /** The `seq` of the select that has taken the place. */
  readonly seq: number;
  /**
   * `delivered` means that a delivery has shown the place. The phase is absent once a holder that knew of it has
   * committed.
   */
  readonly phase?: "granted" | "delivered";
  /** At the last delivery, the limit had become too low for this place. */
  readonly isStale?: true;
  /** The place is for one attempt of a step, so the state loses it when it is paused. */
  readonly isOfStep?: true;
  /** Key of the armed `spend` deadline. */
  readonly deadlineKey?: string;
}

/** The places of a run that no worker has confirmed, or the turn that it has instead (limits/offer.ts). */
export interface Offer {
  /** The `seq` of the select that has the take. */
  readonly seq: number;
  readonly phase: "open" | "delivered" | "yielded" | "aside" | "left";
  /** The position that the take had in each queue. */
  readonly spots: readonly { readonly pool: string; readonly rank: number; readonly position: string }[];
  readonly sinceMs: number;
  /** From this time on, the offer yields to runs of other types. */
  readonly dueMs: number;
  /** When a worker first released the run with a delay. */
  readonly refusedAtMs?: number;
}

/**
 * Which run a receive at a result channel means (states/reference.ts). `spawned`: the one that its state has spawned last.
 * `unread`: the same, but only until the state has received its result. A number: the one that had the ID at that time.
 */
export type RunMeant = "spawned" | "unread" | number;

/**
 * A case as a command carries it. `after` starts at the log time of the entry. `ofRun`, counts
 * only when the select begins, and is not stored.
 */
export type CaseSpec =
  | Exclude<Case, { op: "time" | "recv" }>
  | (Extract<Case, { op: "recv" }> & { readonly ofRun?: RunMeant })
  | { readonly op: "time"; readonly form: { readonly kind: "after"; readonly afterMs: number } }
  | { readonly op: "time"; readonly form: Exclude<TimeForm, { kind: "after" }>; readonly deadlineMs: number };

export type Choice = "random" | "order";

/** `timely`, counts only when the select begins (timers/timely.ts). It is stored as `random`. */
export type ChoiceSpec = Choice | "timely";

export interface SelectSpec {
  readonly id: SelectId;
  readonly cases: readonly CaseSpec[];
  readonly choice: ChoiceSpec;
  /** The request listed this select with its `Result` still on it. */
  readonly carriesResult?: boolean;
  /** See {@link Offered.group}. */
  readonly group?: string;
}

export interface Result {
  readonly select: SelectId;
  /** Position of the winning case. */
  readonly case: number;
  readonly op: Case["op"];
  readonly chan?: ChanId | null;
  /** The value of a receive. For a take: the time at which it has got its places, `"dropped"` or `"replaced"`. */
  readonly data?: Raw;
  readonly ok: boolean;
  /** The case received from a closed channel without values. */
  readonly closed?: boolean;
  /** The case sent to a closed channel. */
  readonly error?: "closed";
  readonly atMs: number;
  /** Log index at which it resolved. */
  readonly index: number;
  /** Sequence number: orders the results of the whole cluster. */
  readonly order: number;
  /**
   * The sender of a value that a run has received at a shared channel: the ID of a state, or the empty string for a
   * plain request. Only such a value can return to its channel (handover/values.ts).
   */
  readonly from?: string;
  /** The receipt of that value, until a commit has seen it. */
  readonly receipt?: ChanId;
  /** No lease has shown that value, so it cannot have had an effect. */
  readonly isReturnable?: true;
  /** A commit of the run has stored what the code did with this result. */
  readonly isSeen?: true;
}

/** What a select of a run has if it sends or receives at a shared channel. Such a select is an offer (handover/). */
export interface Offered {
  /** With `rank`, this is the place of the offer among the waiters that have the same priority. */
  readonly sinceMs: number;
  readonly rank: number;
  /** Since this time, the cases of the offer are in no queue and have no deadlines. */
  readonly suspendedMs?: number;
  /** The code waits for all offers of a group, so the handover of one does not suspend the others. */
  readonly group?: string;
  /** The cases at shared channels take no part, because a branch that races with this select has handed over. */
  readonly isMuted?: true;
}

export interface Select {
  readonly id: SelectId;
  /** Unique over the life of the cluster, in order of registration. */
  readonly seq: number;
  readonly choice: Choice;
  readonly cases: readonly Case[];
  readonly result?: Result;
  readonly offered?: Offered;
}

export const statuses = ["waiting", "pending", "running", "done", "failed", "paused"] as const;
export type Status = (typeof statuses)[number];

export interface Callback {
  readonly type: 1;
  readonly uri: string;
  /**
   * A state whose callback fails for this long is paused. Default: `callbackRetryMs` of the cluster
   * (leases/commands.ts).
   */
  readonly retryMs?: number;
  /** The token that has set the callback, if that token has limited rights. */
  readonly by?: string;
}

/** A lease: only its holder may commit the state, and only in time. `token` is the lock. */
export interface Lock {
  readonly token: string;
  readonly untilMs: number;
  /** Length of the lease as requested; `Hold` extends it by the same length. */
  readonly leaseMs: number;
  /** Key of the armed lease deadline. */
  readonly deadlineKey: string;
  /** Selects whose result was delivered under this lock. */
  readonly delivered: readonly SelectId[];
  /** Details of the last heartbeat. */
  readonly details?: Raw;
  /** The name of its holder. */
  readonly worker?: string;
}

/** The record of a state, such as a run of a workflow. */
export interface State {
  readonly id: StateId;
  readonly status: Status;
  /** Grows by one per log entry that changes the state; a heartbeat does not count. */
  readonly version: number;
  readonly selects: readonly Select[];
  /** Small data; null if there is none. Absent: the data has a record of its own (states/data.ts). */
  readonly data?: Raw | null;
  readonly callback?: Callback;
  readonly vars?: Raw;
  readonly lock?: Lock;
  /** Deliveries since the last commit. A lease that was released does not count. */
  readonly attempt: number;
  /** Overrides the setting of the cluster, and 0 means no maximum. */
  readonly attemptsMax?: number;
  /** Each as `name=value`, sorted. */
  readonly labels?: readonly string[];
  /** States with a higher priority are delivered first. Absent: 0. */
  readonly priority?: number;
  /**
   * The position among the pending states. It is set while the state can be delivered and no parked demand takes it.
   */
  readonly pendingSeq?: number;
  /**
   * The state is not delivered, and its selects stay queued. A client, a callback or too many attempts have paused it.
   */
  readonly paused?: { readonly reason: string };
  /** The state is not delivered before `untilMs` (`DELETE lock?delay`, or the backoff of a callback). */
  readonly delayed?: { readonly untilMs: number; readonly deadlineKey: string };
  /** Token of the last lease if it expired, so that its holder gets the reason `expired` and not `stale`. */
  readonly expiredLock?: string;
  readonly lastDetails?: Raw;
  readonly lastError?: string;
  /** When the last error was stored. */
  readonly lastErrorAtMs?: number;
  /** When the callback first failed since the last commit. */
  readonly failingSinceMs?: number;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  /** The last accepted commit. A repetition of it gets the same response. */
  readonly lastPut?: { readonly lock: string; readonly digest: string; readonly answer: PutResponse };
  /**
   * The {@link Demand} of a plain request, if this is its hidden state (states/anonymous.ts). Such a state is never
   * listed or delivered.
   */
  readonly anonymous?: { readonly demand: number };
  /** Key of the armed removal of a state that has ended. */
  readonly retainKey?: string;
  /** The last commit said that the state ends as `failed`. */
  readonly failed?: true;
  /**
   * Tells the state apart from others that have its ID before or after it: a later one has a higher number. A stored
   * state without a life gets one when it needs it.
   */
  readonly life?: number;
  /**
   * Some of the channels that the state owns (channels/owner.ts), each without the state's ID in front.
   */
  readonly listed?: readonly string[];
  /** The Request-Id of the PUT that created it. */
  readonly startId?: string;
  /** The generation from which the engine has derived the run's idempotency keys (states/generations.ts). */
  readonly generation?: number;
  /**
   * The other records of a state that has ended (states/packed.ts). A draft never has this field.
   */
  readonly packed?: Packed;
  /** Channels of earlier states with its ID that belong to this one. */
  readonly inherits?: Inheritance;
  /** The entry that ends or deletes the state closes these channels (states/end.ts). */
  readonly atEnd?: readonly Closing[];
  /** A result of this select ends a pause (states/end.ts). */
  readonly resumeOn?: SelectId;
  /** The state is a limit. It is not removed after the retention time. */
  readonly limit?: Limit;
  readonly places?: readonly Place[];
  readonly offer?: Offer;
  /** For a run that starts at a later time, this number counts as its age when runs replace each other. */
  readonly arrival?: number;
  /** The run was paused while its code waited in a take (limits/pause.ts). */
  readonly hasLeftQueues?: true;
  /** The offers of this run are suspended, because that run awaits it and is interrupted (handover/children.ts). */
  readonly heldBy?: StateId;
  /** The runs that have this one as their `heldBy`. */
  readonly holds?: readonly StateId[];
  /** Values that have left a shared channel for this run, and that its code has not dealt with (handover/values.ts). */
  readonly unread?: readonly Result[];
  /** The run has dropped signals, or may have ended with some in its inboxes (states/signals.ts). */
  readonly signals?: { readonly atMs: number; readonly dropped: number; readonly names: readonly string[] };
  /** If the state is a limit, the rests that have begun before this sequence number are over. */
  readonly restsEndedSeq?: number;
  /** The journal of the state (states/journal.ts). `id` changes when entries are dropped. */
  readonly journal?: { readonly id: number; readonly length: number };
  /** The number of its changes, and the newest of them (states/history.ts). */
  readonly history?: { readonly count: number; readonly tail: string };
}

/** The records that a state holds after its end. */
export interface Packed {
  /** The channels, by their names without the state's ID in front. */
  readonly chans: Readonly<Record<string, PackedChan>>;
  /** Data that had a record of its own. */
  readonly data?: Raw;
  /** The full pages of its history. */
  readonly history?: readonly string[];
  /**
   * The remembered response to the state's start. It counts until the deadline, which has no record while it is packed.
   */
  readonly start?: { readonly answer: PutResponse; readonly deadlineKey: string };
}

/** The fields in which a channel differs from an empty one without a buffer that its state alone owns. */
export type PackedChan = Partial<Omit<Chan, "id" | "count" | "sendq" | "recvq">>;

/** A channel to close, and the value for its receivers. */
export interface Closing {
  readonly chan: ChanId;
  readonly value?: Raw;
}

/** The channels under `prefix` of all lives from `sinceLife` on. */
export interface Inheritance {
  readonly prefix: string;
  readonly sinceLife: number;
}

/** A state to which a channel belongs. */
export interface Owner {
  readonly state: StateId;
  readonly life: number;
  /** The state has given up the channel, and counts as an owner until this time. */
  readonly untilMs?: number;
  /**
   * The state has spawned the run of this result channel, and has not received the result.
   */
  readonly isUnread?: true;
  /** The state has spawned an earlier run than the one whose result this channel has now. */
  readonly isEarlier?: true;
}

/** The senders or the receivers that wait on a channel, as a linked list: keys of the first and last {@link Waiter}. */
export interface WaitQueue {
  readonly head?: string;
  /** Absent if there is only `sole`. */
  readonly tail?: string;
  readonly count: number;
  readonly sole?: SoleWaiter;
}

/** A waiter that has always been alone in its queue. It has no record, but is part of the record of its channel. */
export type SoleWaiter = Omit<Waiter, "chan" | "side" | "prev" | "next">;

/**
 * The record of a channel. No case waits without need: a buffer with values has no waiting receivers, and a buffer with
 * room has no waiting senders. A closed channel has no waiters, except those that the next entries wake. Both queues
 * have waiters only if all of them belong to one select. Returned values may exceed the size of the buffer.
 */
export interface Chan {
  readonly id: ChanId;
  /** A client made or closed the channel: the record stays when nobody waits. */
  readonly explicit: boolean;
  readonly buffer: number;
  /** Buffered values have the positions `first … first + count - 1`. */
  readonly first: number;
  readonly count: number;
  /** When the first value of the buffer has returned from a run. Absent if that value has not returned. */
  readonly returnedSinceMs?: number;
  readonly sendq: WaitQueue;
  readonly recvq: WaitQueue;
  /** `by` is the state that has closed it. The deadline deletes the channel. */
  readonly closed?: {
    readonly value?: Raw;
    readonly atMs?: number;
    readonly by?: StateId;
    readonly deadlineKey?: string;
  };
  /** The last sender and receiver of a channel with a buffer. */
  readonly last?: { readonly [Side in "send" | "recv"]?: { readonly state: StateId; readonly atMs: number } };
  /**
   * The channel is deleted with its last owner. Without owners it stays until a client deletes it.
   */
  readonly owners?: readonly Owner[];
  /** The key of the armed `owned` deadline. A channel with owners has one, unless a state lists the channel. */
  readonly ownedKey?: string;
}

/** A parked case (Go's sudog), linked into the queue of its channel. */
export interface Waiter {
  readonly state: StateId;
  readonly select: SelectId;
  readonly case: number;
  readonly chan: ChanId;
  readonly side: "send" | "recv";
  readonly sinceMs: number;
  /** The priority of the waiting run, unless it is 0. */
  readonly priority?: number;
  /** Orders waiters with the same priority and time. Only a waiter with a rank has a row (channels/line.ts). */
  readonly rank?: number;
  readonly prev?: string;
  readonly next?: string;
}

/** Names one request that waits on a node. `epoch` changes with every start of the node. */
export interface Ref {
  readonly node: string;
  readonly epoch: number;
  readonly seq: number;
}

/** A parked request: it waits for pending states (a poll, a callback dispatcher, `PUT ?wait`) or for one select. */
export interface Demand {
  /** The order of registration: matching demands are served in turns, the oldest first. */
  readonly seq: number;
  /**
   * `poll`: waits for states without callback under a prefix. `state`: for one state
   * (`PUT ?wait`). `select`: for the result of a plain request. `caller`: gets nothing; it says that its node makes
   * callbacks, and claims states by itself.
   */
  readonly kind: "poll" | "state" | "select" | "caller";
  /** ID prefix (`poll`), ignored (`caller`) or the whole ID (`state`, `select`). */
  readonly match: string;
  /** How many states it still takes. A poll ends with the first entry that gives it any. */
  readonly slots: number;
  readonly leaseMs: number;
  /** The request, and repetitions of it with the same Request-Id. */
  readonly holders: readonly Ref[];
  /** The key under which the final response is remembered (`PUT ?wait` or a plain request with a Request-Id). */
  readonly requestKey?: string;
  /** The name of the worker that waits, for the history. */
  readonly worker?: string;
}

/** Settings that must be equal on all nodes, so they come through the log. */
export interface Settings {
  readonly attemptsMax: number;
  readonly retentionMs: number;
  readonly requestMemoryMs: number;
  readonly selectsMax: number;
  /** Length of a lease for a callback. */
  readonly callbackLeaseMs: number;
  /** How long a failing callback is tried; `null`: `attemptsMax` times. */
  readonly callbackRetryMs?: number | null;
  /** The cluster version (protocol/frozen/versions.ts). Read it with version.ts. */
  readonly version?: number;
  /** Counts the changes. The engine refuses settings whose revision is not newer, so no change undoes another one. */
  readonly revision?: number;
  /** The frozen engine has not finished converting the records (migrations/version.ts). */
  readonly isConverting?: true;
  /** The stores and their times (cluster/settings/). The engine only keeps these fields and the following ones. */
  readonly backupKeepMs?: number;
  readonly valuesKeepMs?: number;
  readonly backupTo?: string;
  readonly backupKeyFile?: string;
  readonly valuesTo?: string;
  /** The stores that `valuesTo` has replaced, until the leader has copied their values. */
  readonly earlierValuesTo?: readonly string[];
  /** The last values that an admin has replaced, for each setting that an admin has changed. */
  readonly former?: { readonly [key: string]: readonly (number | string)[] };
  /** The stores are still those of the backup, because no node has started with its flags yet. */
  readonly isRestored?: boolean;
  /** The clusters from which this one was restored, with spaces between them. Each is `<ID>~<8 digits of its mark>`. */
  readonly restoredFrom?: string;
}

/** The one record that every entry replaces. */
export interface Meta {
  /** The last sequence number given out. */
  readonly seq: number;
  /** Log time of the last entry. */
  readonly nowMs: number;
  /** 16 random bytes from the first start of the cluster: the key for random choices and lock tokens. */
  readonly seed: Uint8Array;
  readonly settings: Settings;
  /** States by status, without plain requests. */
  readonly counts: StatusCounts;
  readonly values: ValueCounts;
  /** The number of channels that have a time of closing. */
  readonly closed?: number;
}

/**
 * Values since the first start of the cluster. No value is lost or delivered twice: `sent = received + buffered + dropped`.
 * A value counts as dropped if it was in the buffer of a channel that was deleted with its owner.
 */
export type ValueCounts = Readonly<Record<"sent" | "received" | "buffered", number>> & { readonly dropped?: number };

/** `failed` is absent until a state fails. */
export type StatusCounts = Readonly<Record<Exclude<Status, "failed">, number>> & { readonly failed?: number };

export type SpawnReport =
  | { readonly id: StateId; readonly status: Status; readonly version: number }
  | { readonly id: StateId; readonly code: "exists" };

export interface PutResponse {
  readonly kind: "put";
  readonly created: boolean;
  readonly id: StateId;
  readonly status: Status;
  readonly version: number;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  /** The life of the state, which tells it from earlier states with its ID. */
  readonly life?: number;
  /** Entries of its journal, if it has one. */
  readonly journalLength?: number;
  /** The lease that continues after a commit with `Hold`. */
  readonly lease?: { readonly token: string; readonly untilMs: number; readonly attempt: number };
  readonly spawned?: readonly SpawnReport[];
}
