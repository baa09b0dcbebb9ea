/**
 * The types of the select engine: cases, selects, and the records in the store. All is immutable data: a refused entry is
 * undone by dropping its writes. Times are unix ms of *log time*, which the leader stamps on the entry.
 */

export type StateId = string;
export type ChanId = string;
/** Chosen by the client, unique within one state. */
export type SelectId = string;
/** JSON text in UTF-8, without white space outside strings. Absent data is JSON `null`. */
export type Raw = Uint8Array;

/** How the client wrote a time case. A client that sends it again, as written or as answered, has not changed it. */
export type TimeForm =
  | { readonly kind: "at" }
  | { readonly kind: "after"; readonly afterMs: number }
  | { readonly kind: "chan"; readonly chan: string | number };

export type Case =
  /** `chan: null` is Go's nil channel: never ready. Before `notBeforeMs` the case takes no part. */
  | { readonly op: "recv"; readonly chan: ChanId | null; readonly notBeforeMs?: number }
  | { readonly op: "send"; readonly chan: ChanId | null; readonly data?: Raw; readonly notBeforeMs?: number }
  | { readonly op: "time"; readonly deadlineMs: number; readonly form: TimeForm }
  | { readonly op: "default" }
  | Take;

/** Gets places at several limits, all or none (limits/). From cluster version 3 on. */
export interface Take {
  readonly op: "take";
  readonly needs: readonly Need[];
  /** The name of its places. Absent: the ID of its select. */
  readonly as?: string;
  /** The engine closes this channel to replace the holder. */
  readonly evict?: Closing;
  /** The state loses these places if it is paused or given back before it has stored anything. */
  readonly isRevocable?: true;
  readonly notBeforeMs?: number;
  /** It stands for the send to a gate that a worker of an earlier release has asked for, and its result is shown as that send. */
  readonly earlier?: {
    readonly chan: ChanId;
    readonly ticket?: Raw;
    /** Such a worker may never report its start. So a place at a rate is spent this long after the take, at the latest. */
    readonly spentAfterMs?: number;
  };
}

/** So much at once, or so much in each period. Null: there is no limit. */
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
  /** The value while the limit has no state. */
  readonly fallback?: Bound;
}

/** A part of a limit that a state holds. */
export interface Place extends Pick<Need, "limit" | "key" | "weight">, Pick<Take, "evict" | "isRevocable"> {
  readonly as: string;
  /** That of the select that has taken it. */
  readonly seq: number;
  /** Absent: a holder that knew of the place has stored something. `delivered`: a hand-out has shown it. */
  readonly phase?: "granted" | "delivered";
  /** At the last hand-out, the limit had become too low for it. */
  readonly isStale?: true;
  /** Key of the armed `spend` deadline. */
  readonly deadlineKey?: string;
}

/** The places of a run that no worker has confirmed, or the turn that it has instead (limits/offer.ts). */
export interface Offer {
  /** That of the select with the take. */
  readonly seq: number;
  readonly phase: "open" | "delivered" | "yielded" | "aside" | "left";
  /** Where its take has stood in each queue. */
  readonly spots: readonly { readonly pool: string; readonly rank: number; readonly position: string }[];
  readonly sinceMs: number;
  /** From then on, it yields to runs of other types. */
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
 * A case as a command carries it. `after` starts at the log time of the entry. `ofRun`, from cluster version 4 on, counts
 * only when the select begins, and is not stored.
 */
export type CaseSpec =
  | Exclude<Case, { op: "time" | "recv" }>
  | (Extract<Case, { op: "recv" }> & { readonly ofRun?: RunMeant })
  | { readonly op: "time"; readonly form: { readonly kind: "after"; readonly afterMs: number } }
  | { readonly op: "time"; readonly form: Exclude<TimeForm, { kind: "after" }>; readonly deadlineMs: number };

export type Choice = "random" | "order";

/** `timely`, from cluster version 4 on, counts only when the select begins (timers/timely.ts). It is stored as `random`. */
export type ChoiceSpec = Choice | "timely";

export interface SelectSpec {
  readonly id: SelectId;
  readonly cases: readonly CaseSpec[];
  readonly choice: ChoiceSpec;
  /** The request listed this select with its `Result` still on it. */
  readonly carriesResult?: boolean;
}

export interface Result {
  readonly select: SelectId;
  /** Position of the winning case. */
  readonly case: number;
  readonly op: Case["op"];
  readonly chan?: ChanId | null;
  /** Of a receive. Of a take: the time at which it has got its places, `"dropped"` or `"replaced"`. */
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
}

export interface Select {
  readonly id: SelectId;
  /** Unique over the life of the cluster, in order of registration. */
  readonly seq: number;
  readonly choice: Choice;
  readonly cases: readonly Case[];
  readonly result?: Result;
}

/** `failed`: from cluster version 2 on. */
export const statuses = ["waiting", "pending", "running", "done", "failed", "paused"] as const;
export type Status = (typeof statuses)[number];

export interface Callback {
  readonly type: 1;
  readonly uri: string;
  /** A state that fails for so long is paused. From cluster version 2 on; absent: `callbackRetryMs` (leases/commands.ts). */
  readonly retryMs?: number;
  /** The token that has set it, if its rights are limited. From cluster version 2 on. */
  readonly by?: string;
}

/** A lease: only its holder may put the state back, and only in time. */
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
  /** The name of its holder. From cluster version 2 on. */
  readonly worker?: string;
}

/** One process of a user. */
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
  /** Hand-outs since the last put-back. A lease that was given back does not count. */
  readonly attempt: number;
  /** Instead of that of the cluster; 0: none. From cluster version 2 on. */
  readonly attemptsMax?: number;
  /** Each as `name=value`, sorted. From cluster version 2 on. */
  readonly labels?: readonly string[];
  /** Higher ones are handed out first. Absent: 0. From cluster version 2 on. */
  readonly priority?: number;
  /** Place among the pending states: there while the state can be handed out and no parked demand takes it. */
  readonly pendingSeq?: number;
  /** The state is not handed out; its selects stay queued. A client, a callback or too many attempts paused it. */
  readonly paused?: { readonly reason: string };
  /** The state is not handed out before `untilMs` (`DELETE lock?delay`, backoff of a callback). */
  readonly delayed?: { readonly untilMs: number; readonly deadlineKey: string };
  /** Token of the last lease if it expired, so that its holder gets the reason `expired` and not `stale`. */
  readonly expiredLock?: string;
  readonly lastDetails?: Raw;
  readonly lastError?: string;
  /** From cluster version 2 on. */
  readonly lastErrorAtMs?: number;
  /** Of a state with a callback: when it first failed since the last put-back. From cluster version 2 on. */
  readonly failingSinceMs?: number;
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  /** The last accepted put-back: if it is repeated, it gets the same answer. */
  readonly lastPut?: { readonly lock: string; readonly digest: string; readonly answer: PutResponse };
  /** Of the hidden state of a plain request (states/anonymous.ts): its {@link Demand}. It is never listed or handed out. */
  readonly anonymous?: { readonly demand: number };
  /** Key of the armed removal of a state that has ended. */
  readonly retainKey?: string;
  /** Its last put-back said that it ends as `failed`. From cluster version 2 on. */
  readonly failed?: true;
  /**
   * Tells it apart from others that have its ID before or after it: a later one has a higher number. Before cluster version 3,
   * a state gets it with its first channel or its journal.
   */
  readonly life?: number;
  /** Some of the channels that it owns (channels/owner.ts): what follows its ID in their names. From cluster version 3 on. */
  readonly listed?: readonly string[];
  /** The Request-Id of the PUT that created it. From cluster version 4 on. */
  readonly startId?: string;
  /** Only in the record of a state that has ended, and never in a draft (states/packed.ts). From cluster version 4 on. */
  readonly packed?: Packed;
  /** Channels of earlier states with its ID that belong to this one. From cluster version 3 on. */
  readonly inherits?: Inheritance;
  /** The entry that ends or deletes the state closes these channels (states/end.ts). From cluster version 3 on. */
  readonly atEnd?: readonly Closing[];
  /** A result of this select ends a pause (states/end.ts). From cluster version 3 on. */
  readonly resumeOn?: SelectId;
  /** The state is a limit. It is not removed after the retention time. From cluster version 3 on. */
  readonly limit?: Limit;
  readonly places?: readonly Place[];
  /** From cluster version 4 on, as are the next three. */
  readonly offer?: Offer;
  /** Of a run that starts at a later time: the number that counts as its age when runs replace each other. */
  readonly arrival?: number;
  /** It was paused while its code waited in a take (limits/pause.ts). */
  readonly hasLeftQueues?: true;
  /** Of a limit: the rests that have begun before this sequence number are over. */
  readonly restsEndedSeq?: number;
  /** Its journal (states/journal.ts). `id` changes when entries are dropped. From cluster version 2 on. */
  readonly journal?: { readonly id: number; readonly length: number };
  /** The number of its changes, and the newest of them (states/history.ts). From cluster version 2 on. */
  readonly history?: { readonly count: number; readonly tail: string };
}

/** The records that a state holds after its end. */
export interface Packed {
  /** By what follows the ID of the state in their names. */
  readonly chans: Readonly<Record<string, PackedChan>>;
  /** Data that had a record of its own. */
  readonly data?: Raw;
  /** The full pages of its history. */
  readonly history?: readonly string[];
  /** The remembered response to its start. It counts until the deadline, which has no record meanwhile. */
  readonly start?: { readonly answer: PutResponse; readonly deadlineKey: string };
}

/** Where a channel differs from an empty one without a buffer, which its state alone owns. */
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
  /** It has given the channel up, and counts until then. */
  readonly untilMs?: number;
  /** It has spawned the run of this result channel, and has not received the result. From cluster version 4 on. */
  readonly isUnread?: true;
  /** It has spawned an earlier run than the one whose result this channel has now. From cluster version 4 on. */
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
 * Nobody waits without need: a buffer with values has no waiting receivers, one with room no waiting senders, and a
 * closed channel nobody, except those whom the next entries wake. Both queues have waiters only if all of them belong to one select.
 */
export interface Chan {
  readonly id: ChanId;
  /** A client made or closed the channel: the record stays when nobody waits. */
  readonly explicit: boolean;
  readonly buffer: number;
  /** Buffered values have the positions `first … first + count - 1`. */
  readonly first: number;
  readonly count: number;
  readonly sendq: WaitQueue;
  readonly recvq: WaitQueue;
  /** `atMs`, and the state `by` that closed it: from cluster version 2 on. `deadlineKey` deletes it: from version 4 on. */
  readonly closed?: {
    readonly value?: Raw;
    readonly atMs?: number;
    readonly by?: StateId;
    readonly deadlineKey?: string;
  };
  /** Of a channel with a buffer: its last sender and receiver. From cluster version 2 on. */
  readonly last?: { readonly [Side in "send" | "recv"]?: { readonly state: StateId; readonly atMs: number } };
  /** The channel goes with the last of them. Absent: it stays until it is deleted. From cluster version 2 on. */
  readonly owners?: readonly Owner[];
  /** Key of the armed `owned` deadline: there with `owners`, unless a state lists the channel. */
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
  /** The order of registration: the oldest matching demand is served first. */
  readonly seq: number;
  /**
   * `poll`: waits for states without callback under a prefix. `callback`: for states with one. `state`: for one state
   * (`PUT ?wait`). `select`: for the result of a plain request. `caller`: gets nothing; it says that its node makes
   * callbacks, and claims states by itself.
   */
  readonly kind: "poll" | "callback" | "state" | "select" | "caller";
  /** ID prefix (`poll`), ignored (`callback`) or the whole ID (`state`, `select`). */
  readonly match: string;
  /** How many states it still takes. A poll ends with the first entry that gives it any. */
  readonly slots: number;
  readonly leaseMs: number;
  /** The request, and repetitions of it with the same Request-Id. */
  readonly holders: readonly Ref[];
  /** Where the final answer is remembered (`PUT ?wait` or a plain request with a Request-Id). */
  readonly requestKey?: string;
  /** Who asks, for the history. From cluster version 2 on. */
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
  /** How long a failing callback is tried; `null`: `attemptsMax` times. From cluster version 2 on. */
  readonly callbackRetryMs?: number | null;
  /** The cluster version (version.ts). Absent: 1. */
  readonly version?: number;
  /** The engine sets it from the rise to version 3 until no gate is left (earlier/gates/conversion.ts). */
  readonly isConverting?: true;
  /** The options of the leaders that protect data (cluster/members/protection.ts). The engine only stores them. */
  readonly backupKeepMs?: number;
  readonly valuesKeepMs?: number;
  readonly backupTo?: string;
  readonly backupKeyFile?: string;
  readonly valuesTo?: string;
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
  /** Channels that have a time of closing. */
  readonly closed?: number;
}

/**
 * Values since the first start of the cluster. No value is lost or delivered twice: `sent = received + buffered + dropped`.
 * Dropped are those in the buffer of a channel that went with its owner.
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
  /** From cluster version 3 on. */
  readonly life?: number;
  /** Entries of its journal, if it has one. */
  readonly journalLength?: number;
  /** With `Hold`: the lease that goes on. */
  readonly lease?: { readonly token: string; readonly untilMs: number; readonly attempt: number };
  readonly spawned?: readonly SpawnReport[];
}
