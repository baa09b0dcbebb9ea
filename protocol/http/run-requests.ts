/**
 * The bodies of the routes for runs, tasks and definitions. Their schemas are generated from these types: api/contract.ts.
 *
 * `null` means the same as a missing field. A body with `@jsonStrict` refuses unknown names, because an
 * ignored name could be meant to narrow the change.
 */
import type { CallbackBody, LeaseTime } from "./requests.ts";

/** The name or the Op of a step. */
type Point = string | number | null;

/** An object of strings that the run passes on to everything that it starts. */
type Headers = unknown;

/**
 * A text for people, of up to 1,024 characters.
 * @maxLength 1024
 */
type Reason = string | null;

export interface StartBody {
  /** Any JSON. The worker applies the schema of the workflow. */
  readonly Input?: unknown;
  /** Default: the newest that the first worker has. */
  readonly CodeVersion?: string | number | null | undefined;
  /** Starts a task of this activity. The type in the ID is its queue. */
  readonly Activity?: string | null | undefined;
  /** Unix milliseconds, or a date and time with its zone (RFC 3339). */
  readonly StartAt?: number | string | null | undefined;
  /**
   * Time limit of the run, with a unit: "1h30m".
   * @jsonType ["number", "string", "null"]
   */
  readonly Timeout?: number | string | null | undefined;
  /** An object of at most 16 strings, by which lists find the run. */
  readonly Labels?: unknown;
  /** Workers get higher ones first; default 0. */
  readonly Priority?: number | null | undefined;
  readonly Headers?: Headers;
  readonly Callback?: CallbackBody | null | undefined;
  /** With restart, a run that has ended is deleted, and a new one starts. */
  readonly IfEnded?: "restart" | null | undefined;
  /** For SDKs: what the code of the caller knows of the start. Another input then gives Conflict, and no error. */
  readonly Code?: unknown;
}

export interface AskBody {
  readonly Name: string;
  /** Any JSON: the value that p.request gives. */
  readonly Data?: unknown;
  readonly Headers?: Headers;
  /** For SDKs: as in a signal. Data of the response is then the stored reply, or null if it has not come yet. */
  readonly Code?: unknown;
}

interface Signal {
  readonly Inbox: string;
  /** Any JSON: what p.inbox gives. */
  readonly Data?: unknown;
  readonly Headers?: Headers;
  /** For SDKs: an object that says that the value comes from code, and where it has dates. */
  readonly Code?: unknown;
}

export interface TellBody extends Signal {
  /** If there is no such run, the signal waits for its start during the retention time, which is 7 days by default. */
  readonly Ahead?: boolean | null | undefined;
  /** If there is no such run, it is started with the signal. */
  readonly Start?: StartBody | null | undefined;
  /** With Start: a run that has ended is deleted, and a new one starts. */
  readonly IfEnded?: "restart" | null | undefined;
}

export interface CancelBody {
  /** Any JSON. The code of the run gets it. */
  readonly Reason?: unknown;
  /** If the run does not exist yet, it is cancelled when it starts. The response is brief. */
  readonly Ahead?: boolean | undefined;
}

export interface TerminateBody {
  readonly Reason?: Reason | undefined;
}

// ------------------------------------------------------------------------------------------------------------- repairs

interface Planned {
  /** The `Plan` of a dry run. The repair is refused if it would now do something else. */
  readonly IfPlan?: string | undefined;
}

interface RepairBody extends Planned {
  readonly Reason?: Reason | undefined;
  /** Only say what would happen. */
  readonly DryRun?: boolean | undefined;
}

interface Forcible {
  /** Accept the risk that a refusal has named. */
  readonly Force?: boolean | undefined;
}

interface Accepting {
  /** Up to 100 names of steps or child workflows that may be set aside. */
  readonly Accept?: readonly string[] | undefined;
}

interface Rewind {
  readonly From?: Point | undefined;
  /** Discard the signals that it has read in the part that it repeats. */
  readonly DropSignals?: boolean | undefined;
}

interface Retry extends Rewind, Accepting {
  /** Steps in backoff try at once, also in awaited runs. */
  readonly Now?: boolean | undefined;
}

/** @jsonStrict */
export interface RetryRunBody extends RepairBody, Forcible, Retry {}

/** @jsonStrict */
export interface ResumeRunBody extends RepairBody, Forcible, Accepting {}

/** @jsonStrict */
export interface ResetBody extends RepairBody, Forcible, Rewind {
  /** The run continues with this version. */
  readonly CodeVersion?: string | number | null | undefined;
}

/** @jsonStrict */
export interface SettleBody extends RepairBody, Forcible, Accepting {
  readonly Step?: Point | undefined;
  /** Any JSON: what the step returns. */
  readonly Value?: unknown;
  /** In place of Value, what it throws: a string, or an object with Message, Code and Details. */
  readonly Error?: unknown;
  /** For SDKs: in place of both, the outcome as it is stored. */
  readonly Stored?: unknown;
}

interface Fork extends Forcible {
  /** Of the new run, or only its key. Default: a new key. */
  readonly ID?: string | null | undefined;
  readonly From?: Point | undefined;
  /** Of the new run. */
  readonly CodeVersion?: string | number | null | undefined;
}

export interface ForkBody extends Fork, Planned {
  /** True is refused. Use /run/{id}/fork/preview. */
  readonly DryRun?: boolean | undefined;
}

/** @jsonStrict */
export interface PreviewForkBody extends Fork {}

// --------------------------------------------------------------------------------------------------- changes by filter

interface Selection {
  /** The workflow or queue. This or Prefix is needed. */
  readonly Type?: string | undefined;
  /** Only runs whose ID begins with this. */
  readonly Prefix?: string | undefined;
  /** Only runs with all of these labels: an object of strings. */
  readonly Labels?: unknown;
  /** Only runs of this status, or those that are retrying. */
  readonly Status?: string | undefined;
  /** Only runs with this version of their workflow. */
  readonly CodeVersion?: string | number | null | undefined;
  /** Only runs for which this query is true. */
  readonly Where?: string | undefined;
  /** The names in Where are written without this namespace. */
  readonly Namespace?: string | undefined;
  /** Only say what would happen. */
  readonly DryRun?: boolean | undefined;
  /** Runs to look at, 1–1000; default 100. */
  readonly Limit?: number | null | undefined;
  /** From the previous response. */
  readonly Cursor?: string | null | undefined;
}

/** @jsonStrict */
export interface EndRunsBody extends TerminateBody, Selection {}

/** @jsonStrict */
export interface ResumeRunsBody extends TerminateBody, Accepting, Planned, Selection {
  /** True is refused. Force the runs one by one, or give Accept. */
  readonly Force?: boolean | undefined;
}

/** @jsonStrict */
export interface RetryRunsBody extends ResumeRunsBody, Retry {}

/** @jsonStrict */
export interface TellRunsBody extends Signal, Selection {}

// --------------------------------------------------------------------------------------------------------------- tasks

interface Task {
  /** From the poll. */
  readonly Lock?: string | null | undefined;
}

export interface HeartbeatBody extends Task {
  /** Any JSON: how far the attempt is. The next one gets it as LastDetails. */
  readonly Details?: unknown;
  readonly For?: LeaseTime | undefined;
  /** Only extend the lease: the activity counts as silent. */
  readonly KeepAlive?: boolean | null | undefined;
  /** False: the worker still prepares the attempt, so no rate counts it yet. */
  readonly Begun?: boolean | null | undefined;
}

export interface CompleteBody extends Task {
  /** Any JSON: the result of the activity. */
  readonly Output?: unknown;
}

export interface FailBody extends Task {
  readonly Error: {
    readonly Message: string;
    readonly Code?: string | null | undefined;
    /** Any JSON. */
    readonly Details?: unknown;
    /** Text: the class of what the code threw, such as "KeyError". */
    readonly Class?: unknown;
    /** The stack frames of the user's code, the innermost first: `["scan (ocr.py:12)"]`. */
    readonly Frames?: unknown;
    /** An object with Message, and optionally Code, Class, Frames and Cause. */
    readonly Cause?: unknown;
  };
  /** No further attempt follows. */
  readonly Final?: boolean | null | undefined;
  /**
   * The pause before the next attempt, with a unit: "1m". This attempt then does not count against the retry policy.
   * @jsonType ["number", "string", "null"]
   */
  readonly RetryAfter?: number | string | null | undefined;
}

export interface ReleaseBody extends Task {
  /** The activity has begun, so the attempt counts as lost. */
  readonly Begun?: boolean | null | undefined;
}

// --------------------------------------------------------------------------------------------------------- definitions

export interface DefinitionBody {
  /** Of a workflow. */
  readonly Version?: string | number | null | undefined;
  /** In place of Version. The type in the path is its queue. */
  readonly Activity?: string | null | undefined;
  /**
   * Time limit of each run, with a unit: "1h30m".
   * @jsonType ["number", "string", "null"]
   */
  readonly Timeout?: number | string | null | undefined;
  readonly Priority?: number | null | undefined;
  /** Its worker can convert or refuse an input. */
  readonly Schema?: boolean | null | undefined;
  /** The nodes refuse values for its runs that no codec has encoded. */
  readonly RequireCodec?: boolean | null | undefined;
  readonly Limits?: readonly DefinedLimitBody[] | null | undefined;
}

export interface DefinitionsBody {
  /** All workflows and activities of one worker. */
  readonly Definitions: readonly TypedDefinitionBody[];
  /** The name under which that worker polls. The limits of an outdated worker do not replace those of newer ones. */
  readonly Worker?: string | null | undefined;
}

interface TypedDefinitionBody extends DefinitionBody {
  /** The workflow or the queue, without its namespace. */
  readonly Type: string;
}

/** @jsonStrict */
export interface SetLimitBody {
  /** A workflow, queue:activity, or the name of a shared limit or of a limit for takes. */
  readonly Name: string;
  /** Such as 5. 0 stops all starts, "none" lifts the limit, and "declared" restores the value of the code. */
  readonly Concurrency?: string | number | null | undefined;
  /** Such as "100/15m", "none" or "declared". */
  readonly Rate?: string | number | null | undefined;
  /** Changes the limit only for this key. */
  readonly Key?: string | null | undefined;
  /** If a definition has a limit for each key and one for all runs, true changes the first. */
  readonly Keyed?: boolean | null | undefined;
  /** Ends the hold that a step has set. */
  readonly EndHold?: boolean | undefined;
}

interface DefinedLimitBody {
  readonly Kind: "concurrency" | "rate";
  /** All definitions with this name share the limit. */
  readonly Name?: string | null | undefined;
  /** Such as 5, "100/15m" or "none". */
  readonly Value: string | number;
  /** The key of a run: {"Field": "customer.id", "Default": 1} in its input, or "code" if only a worker can compute it. */
  readonly Key?: unknown;
  /** The weight of a run, written like Key. */
  readonly Weight?: unknown;
  /** What a new run does at a full limit. Default: it waits. */
  readonly Full?: "wait" | "drop" | "replace" | null | undefined;
  /** Each attempt of the activity counts for the rate. */
  readonly Attempts?: boolean | null | undefined;
}
