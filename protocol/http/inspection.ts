/**
 * The responses of the routes for inspection, spelled as on the wire. Times are unix milliseconds.
 *
 * Their schemas are generated from these types: api/contract.ts.
 */
import type { BoundOut, LimitTraitOut, Status } from "./responses.ts";
import type { RunProblemOut } from "./runs.ts";

/** A state, a plain request, or a state that the token may not read. */
export interface PartyOut {
  readonly Kind: "state" | "request" | "hidden";
  readonly ID?: string;
  /** Absent if the state is gone. */
  readonly Status?: Status;
}

/** A party that could serve a waiting case, and the evidence for it. */
export interface PartnerOut extends PartyOut {
  readonly Because: "process" | "holder" | "earlier" | "owner" | "name" | "similar";
  /** When the party last used the channel. */
  readonly At?: number;
  readonly Count?: number;
}

/** A case of a select that has no result. */
export interface WaitOut {
  readonly Select: string;
  readonly Case: number;
  readonly Op: "recv" | "send" | "time" | "take";
  /**
   * Null: the nil channel. Absent: a time case, or the token may not read the channel.
   * @jsonAnyOf
   */
  readonly Chan?: string | null;
  /** The deadline, or a `NotBefore` that has not come. */
  readonly At?: number;
  readonly Since?: number;
  /** The position in the queue, from 1. Absent if the queue is too long to count. */
  readonly Place?: number;
  /** The length of the queue. */
  readonly Of?: number;
  readonly Buffer?: number;
  /** The case is in no queue, because its run is paused, has an event that its code has not handled, or has `HeldBy`. */
  readonly Suspended?: true;
  /** The SDK always listens here: for a cancellation, a heartbeat or the next message. */
  readonly Routine?: boolean;
  readonly Partners: readonly PartnerOut[];
  /** For a take, the limit in whose queue it stands. Absent if the token may not read that limit. */
  readonly Limit?: LimitUseOut;
}

/** One key of a limit, as it is now. */
export interface LimitUseOut extends BoundOut {
  /** The ID of the limit's state. */
  readonly ID: string;
  readonly Key?: string;
  /** The weight of the places at this key, and of takes that have passed it and wait at another limit. */
  readonly InUse: number;
  /** No take passes before this time. */
  readonly RestsUntil?: number;
}

/** The state `ID` waits at `Chan` for the state `For`. For a take, `Chan` is the ID of the limit. */
export interface LinkOut {
  readonly ID: string;
  readonly Op: "recv" | "send" | "take";
  readonly Chan: string;
  readonly For: string;
  readonly Because: PartnerOut["Because"];
}

/** Something that needs a person: a deadlock, a wait without a partner, a full buffer or a failure. */
export interface FindingOut {
  readonly Kind:
    | ("circle" | "orphan" | "full" | "failed")
    | ("no_worker" | "no_version" | "code_changed" | "too_large" | "retrying" | "given_back" | "owed")
    | ("held" | "stuck" | "stalled" | "undelivered" | "unread" | "returned" | "stopped");
  readonly Since: number;
  /**
   * The IDs of the states. For `full`, they are the first senders, and for `returned` the sender of the value. For
   * `no_worker` and `no_version`, they are some of the runs of one type.
   */
  readonly Members: readonly string[];
  /** For `stopped`, this is the ID of the limit. */
  readonly Chan?: string;
  readonly Links?: readonly LinkOut[];
  /** The first timer that may end a deadlock. */
  readonly Until?: number;
  readonly Error?: string;
  /**
   * The code of the problem that these runs have.
   * @jsonType string
   */
  readonly Problem?: RunProblemOut["Code"];
  /** Set for `failed` if the state has ended, and so waits for nobody. Absent if it is paused. */
  readonly Ended?: true;
}

/** What a state waits for, and who could serve it. */
export interface WhyOut {
  readonly ID: string;
  readonly Status: Status;
  readonly Since: number;
  readonly Attempt: number;
  readonly Worker?: string;
  readonly LeaseUntil?: number;
  readonly DelayedUntil?: number;
  readonly Callback?: string;
  readonly PausedReason?: string;
  readonly LastError?: string;
  /** This run awaits the state and is interrupted. Until its code has handled that, the state offers nothing. */
  readonly HeldBy?: PartyOut;
  readonly Waits: readonly WaitOut[];
  /** The states for which this one waits, the states for which those wait, and so on. */
  readonly Links: readonly LinkOut[];
  /** The state is a member of this deadlock, or waits for a member. */
  readonly Circle?: FindingOut;
  /** The node remembers all traffic from this time on. */
  readonly KnownSince: number;
  /** False if a limit or the rights of the token ended the search. */
  readonly Complete: boolean;
}

/** What has happened to a state. */
export type ChangeKind =
  | ("created" | "spawned" | "sent" | "received" | "closed" | "time" | "default" | "handed_out")
  | ("put_back" | "changed" | "released" | "error" | "paused" | "resumed" | "done" | "failed")
  | ("taken" | "dropped" | "replaced" | "returned" | "listed");

/** One row of a history. */
export interface ChangeOut {
  readonly Kind: ChangeKind;
  readonly At: number;
  readonly Index: number;
  readonly Select?: string;
  readonly Chan?: string;
  readonly Other?: PartyOut;
  readonly Worker?: string;
  readonly Reason?: string;
}

/** The last changes of a state, the newest first. */
export interface HistoryOut {
  readonly ID: string;
  readonly Changes: readonly ChangeOut[];
  /** The number of changes, including those that are no longer kept. */
  readonly Total: number;
  readonly Cursor: string | null;
}

/** The users of a channel, as far as this node remembers. */
export interface TrafficOut {
  readonly Chan: string;
  readonly Senders: readonly PartnerOut[];
  readonly Receivers: readonly PartnerOut[];
  /** The newest transfer is first. `WaitedMs` is how long the receiver waited. */
  readonly HandOvers: readonly {
    readonly At: number;
    readonly From?: PartyOut;
    readonly To: PartyOut;
    readonly WaitedMs: number;
  }[];
  readonly Minutes: readonly { readonly At: number; readonly Sent: number; readonly Received: number }[];
  readonly KnownSince: number;
}

/** A page of the queues of a channel: senders, then receivers, each in the order in which they are served. */
export interface WaitersOut {
  /** `Priority` is that of a run, unless it is 0. */
  readonly Waiters: readonly {
    readonly Op: "recv" | "send";
    readonly Who: PartyOut;
    readonly Since: number;
    readonly Priority?: number;
  }[];
  readonly Cursor: string | null;
}

/** A page of the values in a buffer. */
export interface ValuesOut {
  /** `Text` is the beginning of the value's JSON, which has `Bytes` bytes in all. A value with `ReturnedAt` has come back from a run. */
  readonly Values: readonly {
    readonly Text: string;
    readonly Bytes: number;
    readonly From?: PartyOut;
    readonly ReturnedAt?: number;
  }[];
  readonly Cursor: string | null;
}

/** A page of findings. */
export interface FindingsOut {
  readonly Findings: readonly FindingOut[];
  readonly KnownSince: number;
  /** False if a limit or the rights of the token ended the search for this page. */
  readonly Complete: boolean;
  readonly Cursor: string | null;
}

/** Waiting cases with similar names. */
export interface GroupOut {
  readonly States: string;
  readonly Op: "recv" | "send";
  readonly Chans: string;
  readonly Count: number;
  readonly Oldest: string;
  readonly Since: number;
  /** The mean of the waits that have ended at such channels. */
  readonly UsualMs?: number;
  readonly Partners: readonly PartnerOut[];
}

/** The groups of one page of waiting states. */
export interface GroupsOut {
  readonly Groups: readonly GroupOut[];
  readonly Complete: boolean;
  readonly Cursor: string | null;
}

/** A time at which something happens to a state. */
export interface TimerOut {
  readonly At: number;
  readonly Kind: "time" | "notBefore" | "lease" | "delay";
  readonly ID: string;
  readonly Select?: string;
}

/** A page of timers, the next first. */
export interface TimersOut {
  readonly Timers: readonly TimerOut[];
  readonly Cursor: string | null;
}

/** A page of the limits that programs have created for their takes. */
export interface TakeLimitsOut {
  readonly Limits: readonly { readonly ID: string; readonly Limit: LimitTraitOut }[];
  readonly Cursor: string | null;
}

/** One key of a limit. Each key has its own count and its own queue. */
export interface KeyUseOut extends LimitUseOut {
  /** The number of takes in the queue. */
  readonly Waiting: number;
}

/** Who uses a limit, and who waits at it. */
export interface UseOut {
  /** The sums of all keys. */
  readonly InUse: number;
  readonly Waiting: number;
  /** The 100 keys with the longest queues. A limit without keys has one item, unless nobody uses it. */
  readonly Keys: readonly KeyUseOut[];
  /** The key of `Holders` and `Waiters`: the one that was asked for, or else the first of `Keys`. */
  readonly Key?: string;
  /** Up to 10 states that have a permit. */
  readonly Holders: readonly PartyOut[];
  /** The first takes of the queue, in their order. A run appears once for each of its steps that wait. */
  readonly Waiters: readonly { readonly Who: PartyOut; readonly Priority?: number }[];
  /** False if the limit has more than 10,000 keys in use. The response covers only those. */
  readonly Complete: boolean;
}

/** The namespaces that have runs. */
export interface NamespacesOut {
  readonly Namespaces: readonly string[];
  /** False if a limit has cut the list. */
  readonly Complete: boolean;
}

/** The name and the rights of the token that asks. */
export interface TokenOut {
  /**
   * Null if the node needs no tokens.
   * @jsonAnyOf
   */
  readonly Name: string | null;
  /** The prefixes that the token may read. The empty prefix stands for all names. */
  readonly Read: readonly string[];
  readonly Write: readonly string[];
  readonly Start?: readonly string[];
  readonly Signal?: readonly string[];
  readonly Metrics: boolean;
  readonly Admin: boolean;
}
