/**
 * The responses of the routes for runs, tasks and workers, spelled as on the wire. Times are unix milliseconds, and names have
 * their namespace. The schemas of the responses are generated from these types: api/contract.ts.
 */
import type { Json } from "./responses.ts";
import type { LimitKind } from "../frozen/limits.ts";

export const runStatuses = [
  "pending",
  "running",
  "waiting",
  "paused",
  "completed",
  "failed",
  "cancelled",
  "terminated",
] as const;

/**
 * A `pending` run waits for a worker, and a worker holds a `running` one. A `waiting` run waits for a timer, a signal,
 * a child or a channel.
 * @jsonType string
 */
export type RunStatus = (typeof runStatuses)[number];

/**
 * What a filter takes as a status. A `retrying` run has a step that has failed and will be tried again. An `owed` run has
 * ended, and one of its compensations has failed. An `open` run has not ended.
 */
export type RunStatusFilter = RunStatus | "retrying" | "owed" | "open";

export const statusFilters = [...runStatuses, "retrying", "owed", "open"] as const satisfies readonly RunStatusFilter[];

/** An error of a run or a step. */
export interface ErrorOut {
  readonly Message: string;
  readonly Code?: string;
  readonly Details?: Json;
  readonly Cause?: ErrorOut;
  /** The class of what the code threw, such as `TypeError`. A plain `Error` or `Failure` has none. */
  readonly Class?: string;
  /** The stack frames of the user's code, the innermost first: `total (src/invoice.ts:41:7)`. */
  readonly Frames?: readonly string[];
}

export const problemCodes = [
  "retrying",
  "held",
  "no_worker",
  "no_version",
  "code_changed",
  "bug",
  "too_large",
  "out_of_attempts",
  "given_back",
  "refused",
  "owed",
  "stuck",
  "stalled",
] as const;

/** Why a run does not continue. A run that has ended can only have the problem `owed`. */
export interface RunProblemOut {
  /** @jsonType string */
  readonly Code: (typeof problemCodes)[number];
  readonly Message: string;
  readonly Since: number;
  /** The step that is retried, that has stalled or whose result is too large, the operation at which the code has changed, or the wait that is stuck. */
  readonly Op?: string;
  /** When the next attempt of the step is due. */
  readonly NextAt?: number;
  /** The number of the next or running attempt. `AttemptsMax` is that of the last one, if the step has a limit. */
  readonly Attempt?: number;
  readonly AttemptsMax?: number;
}

/** The limit that a run waits for. A list, and a token that may not read `slct.limit/`, get only its name, kind and key. */
export interface LimitWaitOut {
  /** The workflow, `queue:activity`, or the name of a shared limit. */
  readonly Name: string;
  /** @jsonType string */
  readonly Kind: LimitKind;
  /** A fingerprint if the run has not kept its key, or a codec hides it. `setLimit` takes both. */
  readonly Key?: string;
  readonly Message: string;
  /** The value that applies, such as `5` or `100/15m`. */
  readonly Value?: string;
  /** The value of the definition. Absent if the workers declare none. */
  readonly Declared?: string;
  /** For a concurrency limit, the weight of the runs that hold a place. */
  readonly InUse?: number;
  /** The position in the queue, from 1. Deep in a long queue it is absent, and more than `Ahead` runs are ahead. */
  readonly Place?: number;
  readonly Ahead?: number;
  /** The length of the queue, with all priorities. */
  readonly Waiting?: number;
  /** A step has asked that no run passes until then. */
  readonly HeldUntil?: number;
  /** Since this time, the limit has lacked a worker that lets runs pass. */
  readonly UnservedSince?: number;
  /** Up to ten of the runs that hold a place. */
  readonly Holders?: readonly { readonly ID: string }[];
}

/** A run in a list. */
export interface RunSummaryOut {
  readonly ID: string;
  /** The workflow, or the queue of a task. */
  readonly Type: string;
  readonly Status: RunStatus;
  /** Absent until a worker has chosen it, and if a codec hides it. */
  readonly CodeVersion?: string;
  /** Only a task has this field. */
  readonly Activity?: string;
  /** The run that has started this one. */
  readonly Parent?: string;
  readonly Labels?: { readonly [name: string]: string };
  readonly Priority?: number;
  readonly CreatedAt: number;
  readonly UpdatedAt: number;
  readonly EndedAt?: number;
  /** The version grows with each change. Pass it as `after` to wait for the next one. */
  readonly Version: number;
  /** In a list, only the beginning of `Message`, `Code` and `Class`. */
  readonly Error?: ErrorOut;
  readonly Problem?: RunProblemOut;
  /** Only in a list: a run that this one awaits, directly or not, and why that does not continue. Up to four are examined. */
  readonly Blocker?: { readonly ID: string; readonly Message: string };
  readonly Limit?: LimitWaitOut;
  readonly PausedReason?: string;
  /** The codec that hides the data of this run from the nodes. */
  readonly Codec?: string;
}

/** A run. */
export interface RunOut extends RunSummaryOut {
  /** Absent if it is `undefined`, or was not kept. */
  readonly Input?: Json;
  readonly Output?: Json;
  readonly Vars?: { readonly [name: string]: Json };
  /** The carry with which the current iteration of each open loop has begun, by the operation of the loop. */
  readonly Loops?: { readonly [op: string]: Json };
  /** The run that this one was forked from. */
  readonly ForkOf?: string;
  /** The worker that holds the run now. */
  readonly Worker?: string;
  /** How many values each of its streams has. */
  readonly Streams?: { readonly [name: string]: number };
  /**
   * For a run that has ended, how many signals of each name it has not read. For any run, by the name of a shared
   * channel, how many of its values the run has listed, or holds while it is paused.
   */
  readonly Unread?: { readonly [name: string]: number };
  /** Its open steps and waits, and a cancellation that waits for a worker. */
  readonly Now: readonly RecordOut[];
}

/** A page of runs. */
export interface RunsOut {
  readonly Runs: readonly RunSummaryOut[];
  readonly Cursor: string | null;
  /** Only with `counts`. The retrying and owed runs also count for their status. `owed` is absent if it is 0. */
  readonly Counts?: Readonly<Record<RunStatus | "retrying", number> & { owed?: number }>;
  /** False if a limit ended the count, so that there may be more. */
  readonly Complete?: boolean;
}

// ------------------------------------------------------------------------------------------------------------ timeline

export const recordKinds = [
  "start",
  "step",
  "sleep",
  "select",
  "message",
  "request",
  "answer",
  "call",
  "spawn",
  "close",
  "loop",
  "map",
  "cancel",
  "undo",
  "retry",
  "repair",
  "end",
] as const;

export const recordStatuses = [
  "running",
  "retrying",
  "waiting",
  "unread",
  "completed",
  "failed",
  "cancelled",
  "terminated",
  "refused",
  "returned",
] as const;

/** The items of a `p.map`. Items in none of the counts have not begun, or were stopped. */
export interface ItemsOut {
  readonly Total: number;
  readonly Completed: number;
  readonly Failed: number;
  readonly Running: number;
}

/** One thing that a run has done, or does now. */
export interface RecordOut {
  /**
   * The operation is unique within the run. `3.2` is the second operation of the branch that `3` has started, and
   * `4@17.1` the first one in iteration 17 of the loop `4`. Records that are no operations of the code have a word.
   */
  readonly Op: string;
  /** @jsonType string */
  readonly Kind: (typeof recordKinds)[number];
  /** The step, the inbox, the workflow or `queue.activity` that is called, the channel, the cases of a select, or the repair. */
  readonly Name?: string;
  /** @jsonType string */
  readonly Status: (typeof recordStatuses)[number];
  /** When the first attempt of a step began, or when the code reached a wait. */
  readonly StartedAt?: number;
  /** When the record ended. For a wait, this is when its case fired. */
  readonly EndedAt?: number;
  /** How long the run then waited for a worker. If it was paused meanwhile, this counts from its resume. */
  readonly QueuedMs?: number;
  /** The number of the last attempt, which began at `AttemptAt`. */
  readonly Attempt?: number;
  readonly AttemptAt?: number;
  /** The first and the last four attempts that have failed. */
  readonly Attempts?: readonly AttemptOut[];
  readonly Worker?: string;
  /** The earliest timer of a wait, or the next attempt of a step. */
  readonly DueAt?: number;
  readonly Cases?: readonly RecordCaseOut[];
  /** The position of the case that has won. */
  readonly Case?: number;
  /** The run that was started or awaited, or that a message was sent to. */
  readonly Child?: string;
  /** The run or the token that has sent a message or a value. For a message, a node has verified it only if `By` is there. */
  readonly From?: string;
  readonly SentAt?: number;
  /** The token or the person that has sent a signal or a request, or has made a repair. Only a node writes it, but writers of the raw state can change a journal. */
  readonly By?: string;
  readonly Reason?: string;
  /** The step that a repair has settled, or to which it has sent the run back. */
  readonly Step?: string;
  /** The version to which a reset has moved the run. */
  readonly CodeVersion?: string;
  /** The input for `start`, and the last heartbeat for a running step. For all other records, what the code got. */
  readonly Output?: Json;
  /** `Output` is only the beginning of the JSON text, which has this many characters. */
  readonly Cut?: number;
  /** The tokens of an agent's model call. The `Output` of such a call has the text and the tool calls. */
  readonly Tokens?: TokensOut;
  readonly Error?: ErrorOut;
  /**
   * The record belongs to an iteration that has ended, so it has no values, and a retry or a fork cannot begin there.
   */
  readonly Past?: true;
  /** For a running loop, the number of its iteration, from 0. */
  readonly Iteration?: number;
  readonly Items?: ItemsOut;
  /**
   * The problem of the run is here.
   * @jsonType string
   */
  readonly Problem?: RunProblemOut["Code"];
  /** The limit for which the start, or the next attempt of a task, waits. */
  readonly Limit?: LimitWaitOut;
}

/** What a model has read and written, as its provider has counted it. */
export interface TokensOut {
  readonly Input: number;
  readonly Output: number;
}

/** An attempt of a step that has failed. */
export interface AttemptOut {
  readonly Attempt: number;
  readonly StartedAt?: number;
  readonly EndedAt?: number;
  readonly Worker?: string;
  readonly Error: ErrorOut;
}

/** A case of a wait. */
export interface RecordCaseOut {
  readonly Op: "recv" | "send" | "time" | "default";
  /**
   * Null: the nil channel.
   * @jsonAnyOf
   */
  readonly Chan?: string | null;
  /** The name of the inbox, if `Chan` has only its fingerprint. */
  readonly Inbox?: string;
}

/** A page of the timeline of a run. Its records are in the order of their start. */
export interface TimelineOut {
  readonly ID: string;
  readonly Records: readonly RecordOut[];
  /** The steps of all iterations that have ended, by name. Only on the page with the end of the timeline. */
  readonly Totals?: readonly {
    readonly Name: string;
    readonly Count: number;
    readonly Ms: number;
    readonly Tokens?: TokensOut;
  }[];
  /** What the run has not kept. */
  readonly Missing?: readonly ("times" | "steps")[];
  readonly Version: number;
  readonly Cursor: string | null;
}

// ------------------------------------------------------------------------------------------------------------- changes

/** The response to a change with `brief=true`. The node does not read the run for it. */
export interface BriefOut {
  /** The run. For a fork, this is the new run. */
  readonly ID: string;
  /** Whether the request has started, cancelled or terminated the run. A repeated start counts as its first request. */
  readonly Changed: boolean;
  /** An earlier request with this Request-Id has made the fork or the cancellation. */
  readonly Repeated?: true;
  /**
   * For a start with `Code` that has found a run: what differs from the first start. It is absent if a codec or the
   * store for large values hides that.
   */
  readonly Conflict?: "none" | "input" | "request";
  readonly Warnings?: readonly string[];
}

/** The response to a signal. */
export interface ToldOut {
  readonly ID: string;
  readonly Inbox: string;
  /** With `Start`: whether the request has started the run. */
  readonly Created?: boolean;
}

/** `GET /run/{id}/result`: how a run has ended, or why it has not. */
export interface RunResultOut extends ProgressOut {
  readonly Output?: Json;
  readonly Error?: ErrorOut;
  /**
   * With `stored=true`, or if a codec hides the whole run, this replaces `Output` and `Error`. It is the result as it is
   * stored, or all that the codec has written.
   */
  readonly Stored?: Json;
  /** The codec that hides the whole run. */
  readonly Codec?: string;
  /** Up to three runs whose results an open run waits for. */
  readonly Awaited?: readonly ProgressOut[];
}

/** The status of a run, and what holds it up. */
export interface ProgressOut {
  readonly ID: string;
  readonly Status: RunStatus;
  readonly Version: number;
  readonly PausedReason?: string;
  /** Why the last worker has not finished its turn. */
  readonly LastError?: string;
}

/** What a change by filter can do. */
export const actions = ["cancel", "terminate", "retry", "resume", "tell"] as const;
export type Action = (typeof actions)[number];

/** Why the API, the SDKs and the command refuse `force` together with a filter. */
export const noForce =
  'A repair by filter takes no "force", because each run has its own risk. Force the runs one by one, or name the steps that may be set aside with "accept".';

/** The reply to a request. */
export interface AnsweredOut {
  readonly ID: string;
  readonly Name: string;
  /** What the code has given to `reply`. */
  readonly Data: Json;
}

/** What a retry or another repair does, or would do. */
export interface RetryOut {
  readonly ID: string;
  readonly DryRun: boolean;
  /** A fingerprint of what the repair does. Give that of a dry run to the repair as `IfPlan`. */
  readonly Plan: string;
  /** Counts all the work that runs again or is set aside, even if `Again` and `SetAside` are cut. */
  readonly Totals: readonly TotalOut[];
  /** What runs again, also in the children that are retried with the run. It has at most 1,000 entries. */
  readonly Again: readonly AgainOut[];
  /** Work that the code no longer asks for, such as the steps of a `catch`. Its effects stay, and the run forgets it. */
  readonly SetAside?: readonly SetAsideOut[];
  /** False if a list was cut, or may lack what the run has not stored. The response to a repetition lists nothing. */
  readonly Complete: boolean;
  /** Runs that have a failed compensation. The retry only finishes that, and they end with their first error again. */
  readonly Owed?: readonly string[];
  readonly Settled?: SettledOut;
  /** The children that the repair cancels. They compensate their work before the run continues. */
  readonly Cancelled?: readonly string[];
  /**
   * Children with an ID from the code that have ended with an error. The repair deletes them, because the code starts
   * them again.
   */
  readonly Deleted?: readonly string[];
  /** How many signals, requests and values of channels the run gets again. */
  readonly Signals?: number;
  /** What the run has received, and does not get again. */
  readonly Dropped?: readonly DroppedOut[];
  /** Only a resume has this field. It is false if the run was not paused. */
  readonly Resumed?: boolean;
  /** What the repair does not do. */
  readonly Warnings?: readonly string[];
}

/** The `Op` of a dropped signal that the run has not read. */
export const unreadOp = "unread";

/** A value that a repair discards. The caller of a request gets the error `unanswered`, and a promise opens again. */
export interface DroppedOut {
  /** The run that has received the value. */
  readonly ID: string;
  readonly Op: string;
  /** A `value` has come from a named channel. */
  readonly Kind: "signal" | "request" | "promise" | "value";
  /** The name of the signal, the request or the channel. */
  readonly Name?: string;
}

/** The step or the call that gets an outcome by hand, as it was before. */
export type SettledOut = Pick<RecordOut, "Op" | "Kind" | "Name" | "Status" | "Child">;

/**
 * A step or a child that a repair sets aside. Its idempotency keys are never used again.
 * @jsonFirst ID
 */
export interface SetAsideOut extends Pick<RecordOut, "Op" | "Kind" | "Name" | "Status" | "Child"> {
  /** The run to which the step or the child belongs. */
  readonly ID: string;
}

/**
 * A step or a child that a retry runs again.
 * @jsonFirst ID
 */
export interface AgainOut extends Pick<RecordOut, "Op" | "Kind" | "Name" | "Status" | "Child"> {
  /** The run to which the step or the child belongs. */
  readonly ID: string;
  /** With the same idempotency keys, a receiver can tell that it has done the work already. */
  readonly Keys: "same" | "new";
}

/**
 * How often a repair repeats or sets aside the steps or children with one name. A response has at most 10,000 of these.
 * If there are more, names that differ only in their numbers count as one, such as `book #`.
 * @jsonFirst Type
 */
export interface TotalOut extends Pick<RecordOut, "Kind" | "Name"> {
  /** The workflow or queue of the runs that have this work. */
  readonly Type: string;
  /** The work runs again with the `same` or with `new` idempotency keys. The keys of work that is set aside are `spent`. */
  readonly Keys: "same" | "new" | "spent";
  readonly Count: number;
}

/** One page of an action by filter. Repeat the request with the cursor until it is null. */
export interface RunsChangedOut {
  readonly DryRun: boolean;
  /** The runs that were changed, or would be. */
  readonly Changed: readonly string[];
  /** Runs that pass the filter, and that the action has refused. */
  readonly Refused: readonly { readonly ID: string; readonly Error: ErrorOut }[];
  /** Only a retry and a resume have this. It counts the work of all runs in `Changed`. */
  readonly Totals?: readonly TotalOut[];
  /** Only a retry and a resume have this. It is false if `Totals` may lack work. */
  readonly Complete?: boolean;
  /** Only the dry run of a retry or a resume has this. Join the plans of all pages, and give them as `IfPlan`. */
  readonly Plan?: string;
  /** Signs that `Where` has a mistake. */
  readonly Warnings?: readonly string[];
  readonly Cursor: string | null;
}

// -------------------------------------------------------------------------------------------------- workers and queues

/** A worker that has polled in the last five minutes. */
export interface WorkerOut {
  readonly Name: string;
  readonly LastPollAt: number;
  /**
   * False if the worker seems to be gone.
   */
  readonly Active: boolean;
  /** `Serves` has the versions of a workflow, or the activities of a queue. */
  readonly Types: readonly { readonly Type: string; readonly Serves?: readonly string[] }[];
  /** How many runs the worker holds. */
  readonly Leases: number;
}

/** The workers that this node has seen. */
export interface WorkersOut {
  readonly Workers: readonly WorkerOut[];
  /** The node knows all polls from this time on. */
  readonly KnownSince: number;
  /** False if a limit has cut the list. */
  readonly Complete: boolean;
}

/** The runs of one type that wait for a worker or have one. */
export interface QueueOut {
  readonly Type: string;
  readonly Pending: number;
  /** Since when the oldest pending run waits. */
  readonly OldestPendingAt?: number;
  readonly Running: number;
  /** How many active workers poll for it. */
  readonly Workers: number;
}

/** The types that have workers, or pending or running runs. */
export interface QueuesOut {
  readonly Queues: readonly QueueOut[];
  /** The sum of their pending and running runs: the slots that workers could use now. */
  readonly Backlog: number;
  readonly KnownSince: number;
  /** False if a limit has cut the list. */
  readonly Complete: boolean;
}

// ---------------------------------------------------------------------------------------------------------- activities

/** An attempt of a task, for a worker that has only HTTP. */
export interface TaskOut {
  readonly ID: string;
  readonly Activity: string;
  readonly Input: Json;
  readonly Attempt: number;
  /** The key is the same for all attempts. */
  readonly IdempotencyKey: string;
  /** The last details of the attempt before. */
  readonly LastDetails: Json;
  readonly Headers: { readonly [name: string]: string };
  readonly Lock: string;
  readonly LockUntil: number;
  /** How long the lease lasts from now, for a worker whose clock differs. */
  readonly LeaseMs: number;
  /**
   * The time for this attempt. `HeartbeatMs` is the longest time between two of its heartbeats.
   * @jsonType number
   */
  readonly TimeoutMs?: number;
  /** @jsonType number */
  readonly HeartbeatMs?: number;
  /** The codes that the caller does not retry. A worker can also match them with the base classes of its error. */
  readonly Never?: readonly string[];
  /** A rate keeps a place for the task until its first heartbeat says that it has begun. */
  readonly AwaitsBegin?: true;
}

/**
 * The response to a heartbeat.
 * @jsonFirst Cancelled Reason
 */
export interface HeartbeatOut extends Pick<TaskOut, "LockUntil" | "LeaseMs"> {
  /** Nobody needs the result any more. */
  readonly Cancelled: boolean;
  readonly Reason?: string;
}

/** A task after the end of an attempt. */
export type TaskEndOut = Pick<RunSummaryOut, "ID" | "Status">;

/** The new run of a fork. */
export interface ForkedOut extends RunOut {
  /** The promises of the fork whose IDs nobody may know. Only the request that starts the fork gets them. */
  readonly Warnings?: readonly string[];
}
