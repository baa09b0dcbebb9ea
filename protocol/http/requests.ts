/**
 * The bodies of requests, apart from those for runs. Their schemas are generated from these types: api/contract.ts.
 *
 * These are shapes only. Rules that concern two fields are checked where a body becomes a command (api/wire/).
 * `null` means the same as a missing field. JSON of users is `unknown` here: the service keeps its text and does not look inside.
 */

/** One case of a select. */
export interface CaseBody {
  readonly Op: 1 | 2 | 3 | 4 | 5 | "recv" | "send" | "time" | "default" | "take";
  /**
   * `null` is the nil channel, which is never ready. A timer can have its time here, in unix seconds.
   * @jsonType ["string", "number", "null"]
   */
  readonly Chan?: string | number | null | undefined;
  /** The value of a send. */
  readonly Data?: unknown;
  /**
   * A channel for the receipt of a send. It belongs to the sending state, and is closed with `{"value": ID}` when a
   * receiver has the value for good. The ID is null for a plain request. If the receiver ends without dealing with the
   * value, the channel is closed with an `error`.
   */
  readonly Receipt?: string | null | undefined;
  /** Unix milliseconds, or a date and time with its zone (RFC 3339). */
  readonly At?: number | string | null | undefined;
  /**
   * Milliseconds, or a duration such as "1h30m".
   * @jsonType ["number", "string", "null"]
   */
  readonly After?: number | string | null | undefined;
  /** The receive, send or take takes part from then on. */
  readonly NotBefore?: number | string | null | undefined;
  /**
   * Which run a receive at a result channel means: `spawned`, `unread`, or unix milliseconds at which the run existed.
   * @jsonType ["number", "string", "null"]
   */
  readonly OfRun?: number | string | null | undefined;
  /** The limits of a take: it gets a place at all of them, or at none. */
  readonly Needs?: readonly NeedBody[] | null | undefined;
  /** The name of these places, for `Free` and `Spend`. Default: the ID of the select. */
  readonly As?: string | null | undefined;
  /** The service closes this channel when a newer take replaces the holder. */
  readonly Evict?: CloseItem | null | undefined;
  /** The state loses these places if it is paused or released before its next commit. */
  readonly Revocable?: boolean | null | undefined;
}

/**
 * The value of a limit: `Count` at once, or `Count` in each period.
 * @jsonStrict
 */
export interface BoundBody {
  /** `null`: there is no limit. */
  readonly Count: number | null;
  /**
   * Seconds, or a duration such as "15m".
   * @jsonType ["number", "string", "null"]
   */
  readonly Period?: number | string | null | undefined;
}

/**
 * The value of a limit. It applies to each key separately.
 * @jsonStrict
 */
export interface LimitBody extends BoundBody {
  /** Keys with a value of their own, such as `{"shop": {"Count": 0}}`. */
  readonly Keys?: unknown;
}

/**
 * What a take needs of one limit.
 * @jsonStrict
 */
export interface NeedBody {
  /** The ID of a state with a `Limit`. */
  readonly Limit: string;
  readonly Key?: string | null | undefined;
  /** Default 1. */
  readonly Weight?: number | null | undefined;
  /** What the take does at a full limit. Default: it waits. */
  readonly Full?: "wait" | "drop" | "replace" | null | undefined;
  /** The value while no state has this limit. */
  readonly Default?: BoundBody | null | undefined;
}

/**
 * No take passes this key of the limit for a time.
 * @jsonStrict
 */
export interface RestBody {
  /** The ID of a state with a `Limit`. */
  readonly Limit: string;
  readonly Key?: string | null | undefined;
  /**
   * Seconds, or a duration such as "90s". At most a day. `null` ends the rest, without a `Key` that of all keys.
   * @jsonType ["number", "string", "null"]
   */
  readonly For: number | string | null;
}

/** A select, with the ID under which its result is found. */
export interface SelectBody {
  /**
   * 1 to 256 characters.
   * @minLength 1
   * @maxLength 256
   */
  readonly ID: string;
  readonly Cases?: readonly CaseBody[] | null | undefined;
  /** Which of several ready cases fires: see `Select`. Default: `random`. */
  readonly Choice?: "random" | "order" | "timely" | null | undefined;
  /** Only for runs: when this select resolves, the offers with the same group stay in their queues. */
  readonly Group?: string | null | undefined;
  /** Only responses have this field. A select that still carries it was not processed. */
  readonly Result?: unknown;
}

/** How long a callback that fails is repeated. */
export interface RetryBody {
  /**
   * Milliseconds, or a duration such as "3 days". Then the state is paused. Default: a day.
   * @jsonType ["number", "string", "null"]
   */
  readonly For?: number | string | null | undefined;
}

/** Where the service calls when a state can continue. */
export interface CallbackBody {
  readonly Type: 1;
  /**
   * @minLength 1
   * @maxLength 2048
   */
  readonly URI: string;
  readonly Retry?: RetryBody | null | undefined;
}

export interface BufferBody {
  /**
   * @minimum 0
   * @maximum 1000000
   */
  readonly Buffer?: number | null | undefined;
  /** Makes the channel even if somebody waits there. They continue to wait. */
  readonly KeepWaiters?: boolean | null | undefined;
  /** The channel belongs to this state, if it exists. */
  readonly Owner?: string | null | undefined;
}

/** A channel to create. */
export interface MakeBody extends BufferBody {
  readonly Chan: string;
  readonly Buffer?: number | null | undefined;
}

/** A channel to close, and the value for its receivers. */
export interface CloseItem {
  readonly Chan: string;
  /** Any JSON. */
  readonly Value?: unknown;
  /** A channel that is closed already is no reason to refuse the request. */
  readonly IfOpen?: boolean | null | undefined;
}

/**
 * A change gets 412 `version_mismatch` unless the state exists and meets these conditions.
 * @jsonStrict
 */
export interface IfBody {
  /**
   * The `Life` in the state's responses. A state without `Life` has 0.
   * @minimum 0
   */
  readonly Life?: number | null | undefined;
  /** `ended` is `done` or `failed`, and `open` is any other status. */
  readonly Is?: "open" | "ended" | "failed" | null | undefined;
}

/** A value for the state of a PUT. */
export interface SendItem {
  readonly Chan: string;
  /** Any JSON. */
  readonly Data?: unknown;
  /** If nobody has made the channel, it gets this buffer and belongs to the state. */
  readonly Buffer?: number | null | undefined;
}

/** What a state has besides its selects. */
export interface ContentBody {
  /** Any JSON. slct keeps its text, so numbers and the order of keys come back unchanged. */
  readonly Data?: unknown;
  /** A small JSON object that shows the progress of the run. */
  readonly Vars?: unknown;
  readonly Callback?: CallbackBody | null | undefined;
  /**
   * An object of at most 16 strings, by which lists find the state. It stays if it is left out, a new object replaces all
   * labels, and `null` removes them. The label `slct=owed` is not counted. Retention does not delete a state with that
   * label, and `IfEnded` or a DELETE without `force` gets 409 `owed`.
   */
  readonly Labels?: unknown;
  /** Higher ones are delivered first, however long other states have waited. The default is 0. It stays if it is left out. */
  readonly Priority?: number | null | undefined;
  /**
   * The state is paused after this many deliveries without a commit. With 0, it never is. `null`: as the cluster says.
   * @minimum 0
   * @maximum 9007199254740991
   */
  readonly AttemptsMax?: number | null | undefined;
  /** Up to 8 channels, with values of up to 1 KiB, that close when the state ends or is deleted. A channel that nobody has
   * made or owns then belongs to the state. The field stays if it is left out. */
  readonly AtEnd?: readonly (string | CloseItem)[] | null | undefined;
  /** The ID of a select whose result ends a pause, even one that the lease owner begins before it has seen that result.
   * The field stays if it is left out. */
  readonly ResumeOn?: string | null | undefined;
  /** The state is a limit, at which selects can take places. */
  readonly Limit?: LimitBody | null | undefined;
}

/** A new state that another one creates. */
export interface SpawnBody extends ContentBody {
  readonly ID: string;
  readonly Selects?: readonly SelectBody[] | null | undefined;
  /** Channels that belong to the state, and are deleted with it. */
  readonly Own?: readonly string[] | null | undefined;
  /** A new state has no lock. */
  readonly Lock?: null;
}

/** A change of the journal of a state. */
export interface JournalBody {
  /**
   * Keep only this many entries. You get 400 if the journal has fewer. Default: all.
   * @minimum 0
   */
  readonly Keep?: number | null | undefined;
  /** Entries to append: any JSON. */
  readonly Add?: readonly unknown[] | null | undefined;
}

/** A value that a run has received. The fields are those of its result. */
export interface UnreadItem {
  readonly Select: string;
  readonly Chan: string;
  /** Any JSON. */
  readonly Data?: unknown;
  readonly From?: string | null | undefined;
  /** Unix milliseconds. */
  readonly At: number;
}

/** Fields that PUT and PATCH have in common. */
export interface ExtrasBody {
  /** If this is present, it must be the ID in the path. */
  readonly ID?: string | null | undefined;
  /** The lock of the delivery. It can also be in the header `Slct-Lock`. */
  readonly Lock?: string | null | undefined;
  /**
   * Up to 64 characters that tell this commit from the others under its lock. The node then
   * compares only these to recognise a retry.
   */
  readonly CommitID?: string | null | undefined;
  /** Makes the commit a checkpoint. It keeps the results and the lease, which it renews once a twentieth of it has passed. */
  readonly Hold?: boolean | null | undefined;
  /** The state ends without selects, as `failed` instead of `done`. */
  readonly Failed?: boolean | null | undefined;
  /** IDs of selects to withdraw. One that has a result already gets 409 `already_resolved`. */
  readonly Cancel?: readonly string[] | null | undefined;
  readonly Make?: readonly MakeBody[] | null | undefined;
  readonly Close?: readonly (string | CloseItem)[] | null | undefined;
  readonly Journal?: JournalBody | null | undefined;
  /** Channels that belong to the state, and are deleted with it. */
  readonly Own?: readonly string[] | null | undefined;
  readonly Disown?: readonly string[] | null | undefined;
  readonly Spawn?: readonly SpawnBody[] | null | undefined;
  /** A spawned state that exists refuses the whole request. */
  readonly Strict?: boolean | null | undefined;
  readonly If?: IfBody | null | undefined;
  /** Channels to delete first, if they are closed. Other states remain their owners. */
  readonly Reopen?: readonly string[] | null | undefined;
  /** IDs of selects to withdraw, which the request lists again with other cases. */
  readonly Replace?: readonly string[] | null | undefined;
  /**
   * Only for runs: the IDs of the selects whose results the code has handled. A run offers nothing at shared channels
   * while it has other results. With `Hold`, the default is all of them if the state has such an offer.
   */
  readonly Seen?: readonly string[] | null | undefined;
  /** Only for runs: the IDs of selects whose values no code has got. These values return to their shared channels. */
  readonly Return?: readonly string[] | null | undefined;
  /** Only for runs: the IDs of selects whose cases at shared channels take no further part. */
  readonly Mute?: readonly string[] | null | undefined;
  /** Only for runs: values of shared channels that the run has not dealt with. The state lists them as `Unread`. */
  readonly Unread?: readonly UnreadItem[] | null | undefined;
  /** Only for runs: the inbox or channel of each value that the run has dropped, for the finding `unread`. */
  readonly Dropped?: readonly string[] | null | undefined;
  /** The names of the permits to free. A rate does not count them, unless you spend them. A state can have 1,024 permits. */
  readonly Free?: readonly string[] | null | undefined;
  /** The names of permits whose work has begun. A rate counts them for one period from now. The end of the state spends them too. */
  readonly Spend?: readonly string[] | null | undefined;
  /** `Spend` takes effect after this duration, such as "1s", unless a later commit spends the permits before. */
  readonly SpendAfter?: string | null | undefined;
  /** No take passes these limits for a time. Use it when the limited service has responded with 429. */
  readonly Rest?: readonly RestBody[] | null | undefined;
}

/** A state to store, at most 4 MiB. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- no interface is assignable to Json
export interface PutBody<Data = any> extends ExtrasBody, ContentBody {
  /** Any JSON. slct keeps its text, so numbers and the order of keys come back unchanged. */
  readonly Data?: Data;
  readonly Selects?: readonly SelectBody[] | null | undefined;
  /** An open state only gets this value. A missing one is created first. */
  readonly Send?: SendItem | null | undefined;
  /** The new state takes the place of one that has ended. */
  readonly IfEnded?: "replace" | null | undefined;
  /** If the replaced state had failed, the new one keeps its channels under this prefix. */
  readonly Inherit?: string | null | undefined;
  /** For SDKs: the service derives the seed of the idempotency keys of a new run. */
  readonly Keys?: KeysBody | null | undefined;
}

export interface KeysBody {
  /** 32 hex digits in `Data` and in the values that `Selects` send. The seed replaces them. */
  readonly Placeholder: string;
  /** 32 hex digits that stand for the input of the run. */
  readonly Input: string;
}

/** A change of a state. Missing fields stay as they are. `null` removes `Vars` and `Callback`; for `Data` it is a value. */
export interface PatchBody extends ExtrasBody, ContentBody {
  readonly Add?: readonly SelectBody[] | null | undefined;
  /**
   * With `wait`, a delivery does not repeat what you have. If its `Data` is that of this request, it has `SameData`
   * instead. Its `Selects` lack their `Result`, which is in `Results`.
   */
  readonly Brief?: boolean | null | undefined;
  /** The change needs no lock. It ends the lease and the pause, and removes all selects and results before `Add`. */
  readonly Force?: boolean | null | undefined;
  /**
   * The change needs no lock, ends the pause, and keeps the selects. Data, Journal, Callback or Priority ends the
   * lease, and the next owner gets the results again.
   */
  readonly Amend?: boolean | null | undefined;
  /** The old `Data` becomes this field of the new `Data`. Together they can have 16 MiB and 128 levels. */
  readonly Nest?: string | null | undefined;
}

export interface HolderBody {
  readonly Lock?: string | null | undefined;
}

/**
 * From "1s" to "1h", or seconds; default "30s".
 * @jsonType ["number", "string", "null"]
 */
export type LeaseTime = number | string | null;

export interface LockBody extends HolderBody {
  readonly For?: LeaseTime | undefined;
  /** Any JSON; the next holder sees it as LastDetails. */
  readonly Details?: unknown;
  /** Take the state even if it is paused. It stays paused. */
  readonly Paused?: boolean | null | undefined;
}

export interface PauseBody {
  /** @maxLength 1024 */
  readonly Reason?: string | null | undefined;
}

export interface ResumeBody {
  readonly Callback?: CallbackBody | null | undefined;
}

export interface ResumeAllBody extends ResumeBody {
  /** Only states whose ID begins with this. */
  readonly Prefix?: string | null | undefined;
  /** Only states whose callback URL begins with this. */
  readonly URI?: string | null | undefined;
  /** Only states whose LastError contains this. */
  readonly Error?: string | null | undefined;
  /** Only states with this PausedReason; default: those that were paused after failed attempts. */
  readonly Reason?: string | null | undefined;
  /** States to resume at most, 1–1000; default 100. */
  readonly Limit?: number | null | undefined;
  /** From the previous response. */
  readonly Cursor?: string | null | undefined;
}

export interface CloseBody {
  /** What receivers get, those that wait and those that come. */
  readonly Value?: unknown;
  /** The channel is deleted after this time, such as "30d". Default: it stays. */
  readonly KeepFor?: string | null | undefined;
}

export interface PlainSelectBody {
  readonly Cases: readonly CaseBody[];
  readonly Choice?: SelectBody["Choice"];
  readonly Make?: readonly MakeBody[] | null | undefined;
}

export interface BatchItem {
  readonly Method: "PUT" | "PATCH" | "POST" | "DELETE";
  /**
   * As in a URL: percent-encoded, with its query.
   * @maxLength 16384
   */
  readonly Path: string;
  /** The body of that route. */
  readonly Body?: unknown;
  /** Default: made from the Request-Id of the batch and the position. */
  readonly RequestId?: string | null | undefined;
  /** As the header If-Match. */
  readonly IfVersion?: number | null | undefined;
}

export interface BatchBody {
  readonly Requests: readonly BatchItem[];
  /** Small requests share log entries, and so their Index. */
  readonly ShareIndex?: boolean | null | undefined;
}

export interface LinesItem extends Omit<BatchItem, "Method"> {
  readonly Method: "GET" | BatchItem["Method"];
  /** As the header Request-Id. */
  readonly RequestId?: string | null | undefined;
}

export interface AddressBody {
  /** host:port where the other members reach it. */
  readonly Peer: string;
  /** Base URL of its API. */
  readonly API: string;
}

export interface MemberBody extends AddressBody {
  /** 1–64 letters, digits, dots, dashes or underscores; never used before. */
  readonly ID: string;
}

export interface TransferBody {
  /** The member that is to lead. */
  readonly To: string;
}

/** What one run needs of a limit of its definition. `Limit` has no namespace. */
export interface RunNeed extends NeedBody {
  /** Each attempt needs a place at the limit. */
  readonly attempts?: true | undefined;
  /** The key and the name of the limit, if the need has only their fingerprints. */
  readonly names?: readonly string[] | undefined;
}
