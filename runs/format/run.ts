/**
 * The format of a run: the `Data` of its state, its journal, and the values in its channels. It is a wire format: clients and
 * workers of different versions read each other's. format.ts reads it, and has the table of what each release wrote.
 */
import type { RunNeed } from "../../protocol/requests.js";
import type { Json, ResultOut } from "../../protocol/responses.js";

// ---------------------------------------------------------------------------------------------------------------- data

/** `Data` of a process, before and after its end. */
export type RunData = StoredData | DoneData;

/** The version of the format. format.ts says what each one means. */
export type Layout = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9;

/** The first release whose workers may replay a run. */
export type MinRelease = "0.4" | "0.5";

export interface RunningData extends StoredInput, RunNotes {
  readonly slct: Layout;
  readonly process: string;
  readonly version: string;
  /** Fingerprint of the request that started the process, if the client gave one. */
  readonly request?: string;
  /** Source of the process' random numbers and secret IDs: 32 hex digits, known to nobody else. Behind them the seed of
   * the process that this one repeats, if it does. */
  readonly seed: string;
  /** It is a task of the queue `process`. Without this it may still be one: released SDKs do not write it. */
  readonly task?: true;
  /** IDs of the objects that wait for this process, the first caller first. */
  readonly callers?: readonly string[];
  /** The schema has not seen the input yet. {@link ingress} applies its own, and SDKs before 0.2 do not write it. */
  readonly raw?: Raw | undefined;
  /**
   * The code gets the dates of results, carries and messages as dates. Workers up to 0.2 give it text, and drop this member.
   * Then it gets text for the rest of the run, so that it never compares a date with a text.
   */
  readonly keepsDates?: true;
  /** Its code was told that a value cannot be stored. SDKs before 0.2 have let most of these pass. */
  readonly refusedValue?: true;
  /**
   * Older workers would replay it wrongly.
   * - `0.4`: it is wide, has refused a value, has used a take, has `childKeys`, finishes a compensation, or has bytes or a large value.
   * - `0.5`: a rewind has left children or the values of a loop to the worker, a retry policy can pause it, it has `defersFrom`, `keyOwners` or `retried.scheduledAt`, or it has drawn in a later epoch.
   */
  readonly minRelease?: MinRelease | undefined;
  /** A new epoch notes here the keys of the tasks that it keeps. Clients of 0.4.0 also note those of other children. */
  readonly childKeys?: ChildKeys | undefined;
  /**
   * The commit was a portion of what the code did in one turn, so a replay does more than the journal has. `selects` are the
   * IDs of the selects that the code still waited for.
   */
  readonly partial?: { readonly selects: readonly string[] };
  /** Steps that a worker may begin after the next result without a write, as `PLACE LABEL`: see sdk/interpreter/begun.ts. */
  readonly next?: readonly string[];
  /** How many times the process has been put back. */
  readonly turn: number;
  readonly journal: readonly JournalEntry[];
  /** The values that are in the journal, with the position of their first entry: see spill.ts. */
  readonly spilled?: { readonly [key: string]: number };
  /** Running loops, by operation. */
  readonly loops?: { readonly [op: string]: LoopFrame };
  /** The takes of the code for which the state may have places, by operation. See sdk/interpreter/places.ts. */
  readonly takes?: { readonly [op: string]: "asked" | "held" | "spent" } | undefined;
  /** Steps that wait for their next attempt, by operation. */
  readonly retries?: { readonly [op: string]: StepRetry };
  /** Further ones, without their errors: see failed-steps.ts. */
  readonly moreRetries?: readonly RetryGroup[] | undefined;
  /**
   * Results of steps that the code has not got. They do not run again. A step that runs at most once is here before it
   * begins, with the error that counts if no result follows.
   */
  readonly ended?: readonly JournalEntry[];
  /**
   * Values that came for an earlier version or a thread that has stopped. The next receive from their channel gets them.
   * Also sends that such a thread has done, which a retry does not repeat.
   */
  readonly received?: readonly ResultOut[];
  /** Signals whose branches were stopped while they handled them. No receive gets them again, and they show as unread. */
  readonly unfinished?: readonly ResultOut[];
  /** The code has more cases in a select than the journal has: see sdk/interpreter/added-cases.ts. */
  readonly addsCases?: true;
  /** Its code has thrown a bug, perhaps through a `finally`. It is there until the next commit. */
  readonly threw?: true;
  readonly headers?: ProcessHeaders;
  /** The time limit of the run. It is the second case of the select for the cancellation. */
  readonly timeoutMs?: number | undefined;
  /** Where that has come from. Without it, a time limit is that of the start, and a run without one has had none there. */
  readonly timeoutFrom?: "start" | "definition" | undefined;
  /** The offset of the next value in each stream. For an open one see `offsetAfterGap` in streams.ts. */
  readonly streams?: { readonly [name: string]: number };
  /** The highest attempt in its streams. */
  readonly lastAttempt?: number;
  readonly publishing?: Publishing | undefined;
  /** `p.since(version)` is false in the loop iteration, or else the run, of the operation `at`. */
  readonly older?: readonly { readonly version: string; readonly at: string }[] | undefined;
  readonly retried?: Retried;
  /** An earlier run may have had its ID: its start could restart one, or a repair has come before it. Workers up to 0.4 drop it. */
  readonly mayRepeat?: true;
  /** Why a repair has ended the attempts that ran. It is there until the next commit. */
  readonly interrupted?: string;
  /** A `p.defer` in an earlier epoch has no effect: it belongs to the original of a fork, or has compensated already. */
  readonly defersFrom?: number | undefined;
  /**
   * The labels of the steps and children that had followed a failure, and that a retry has dropped, by operation. Other work that
   * the code now does at such an operation must not get their idempotency keys.
   */
  readonly keyOwners?: { readonly [op: string]: string } | undefined;
  /** The steps that the code has aborted after they had begun, unless the journal tells how they have ended. */
  readonly aborted?: readonly AbortedStep[] | undefined;
  readonly gaps?: Gaps;
  /** The options that its start has left to the definition. It is there until the run begins. */
  readonly defaults?: readonly ("timeout" | "priority")[] | undefined;
  /** Of a task: what its caller has computed for the limits, because a worker that has only HTTP lacks that code. */
  readonly needs?: readonly RunNeed[] | undefined;
  /** It is there while the run waits for its limits, or for those of its next attempt. */
  readonly queued?: Queued | undefined;
  /** Workers of 0.3.0 write it in place of `queued`. */
  readonly admission?: Admission | undefined;
}

/** What a rewind leaves to the worker that continues the run. */
export interface Gaps {
  /** Entries from this position on may have followed from the failures that it has removed from the journal. */
  readonly at: number;
  /** A child with `true` continues, and the code starts one with `false` again. It also starts an unlisted child again if that ends with its caller. */
  readonly children: { readonly [id: string]: boolean };
  /** The worker must look at the children that are missing in `children`, and must not simply start them again. */
  readonly checks?: ChildChecks;
  /** The values of the entries that the worker drops do not return to the run. */
  readonly dropsSignals?: true;
  /** The version that has written the journal, if a reset or a fork has given the run another one. */
  readonly version?: string;
}

export interface ChildChecks {
  /** The dropped children that must have ended before the run continues. */
  readonly ending: readonly string[];
  /** Those of them whose IDs the code needs again. */
  readonly inTheWay: readonly string[];
  /** Further dropped runs whose signals the run still has. The worker discards these signals, and those of `ending`. */
  readonly senders?: readonly string[];
  /** The children were created before this time of the log. A later run with such an ID is none of them. */
  readonly beforeMs: number;
  readonly isForced?: true;
}

export interface AbortedStep {
  readonly op: string;
  readonly is: string;
  /** The last entry of the journal at that time. If a rewind drops it, the step executes again. */
  readonly after: string;
  /** It has only one attempt. */
  readonly once?: true;
}

/** Each commit repeats the aborted steps. A dry run says that it is not complete if a run has so many. */
export const abortedMax = 100;

export interface Queued {
  /** How often workers have put it back to wait. */
  readonly takes?: number | undefined;
  /** It has started before, and waits for another attempt. */
  readonly isAttempt?: true | undefined;
  /** Keys and names of limits of which its take has only fingerprints. */
  readonly names?: readonly string[] | undefined;
  /** Attempts whose workers died before it had to wait again, when the last one ended, and the details of its lease. */
  readonly lost?: number | undefined;
  readonly lostAt?: number | undefined;
  readonly details?: Json | undefined;
}

/** How far a run has come through the gates of release 0.3.0. protocol/limits.ts has their formats. */
export interface Admission {
  /** The gates that it has passed, in their order. */
  readonly passes: readonly Pass[];
  /** The gate at which it waits. Absent: it has started. */
  readonly at?: Pass;
  /** It has started before, and waits for another attempt. */
  readonly isAttempt?: true;
  /** How often it could not start in time after it had passed a rate. */
  readonly late?: number;
  /** Attempts whose workers died before it had to wait again, and the details of their lease. */
  readonly lost?: number;
  readonly details?: Json | undefined;
}

export interface Pass {
  readonly gate: string;
  /** As in its ticket. */
  readonly pass: string;
  /** The key and the name of the limit, if `gate` has only their fingerprints. Workers up to 0.3 do not write it. */
  readonly names?: readonly string[];
  readonly passedAt?: number;
  /** At a rate: how long the run has for its start after that. */
  readonly withinMs?: number;
}

/** The last retry of a run, or the fork that has made it. */
export interface Retried {
  /** The number of retries. A fork begins with a random one. */
  readonly round: number;
  /** The epoch: the last round that asked for new idempotency keys. */
  readonly keys: number;
  /** The time, and the `lastAttempt` then. */
  readonly at: number;
  readonly attempts?: number;
  /** The failure that it has removed, in short. */
  readonly error?: WrittenError;
  /** Fingerprint of the Request-Id, so that a repeated request does not retry the next failure. */
  readonly request?: string;
  readonly forkOf?: string;
  /** Of a fork whose key has no time: the time for which a schedule has started its original. */
  readonly scheduledAt?: number;
  /** The step to which a reset has gone back. */
  readonly step?: string | undefined;
  /** It only finishes the compensations that had failed. */
  readonly isOwed?: true;
}

/** The children to which a retry has given other idempotency keys, by the operation that starts them. */
export interface ChildKeys {
  readonly [op: string]: { readonly seed?: string; readonly below?: ChildKeys | undefined };
}

/** What the timeline shows besides the journal. No replay depends on it, and workers up to 0.2 drop it. */
export interface RunNotes {
  /** The run keeps no timeline. */
  readonly keep?: "result";
  /** The ID of the run that has started this one. */
  readonly parent?: string;
  /** The start of this run, if that was in a loop, because the parent forgets it. `isNamed`: the code has given the ID. */
  readonly inLoop?: { readonly op: string; readonly isNamed?: true };
  /** The steps that run, or begin after this checkpoint. New code must ask for them too. */
  readonly begun?: readonly Begun[];
  /** The IDs of the open selects, by the time at which the code reached them. */
  readonly waits?: { readonly [t: string]: readonly string[] };
  readonly past?: Past;
  /** By operation. Maps within maps have none. */
  readonly maps?: { readonly [op: string]: MapNote };
  /** The last inboxes that the code has used and whose channels have only a fingerprint. Workers up to 0.3 drop it. */
  readonly names?: readonly string[];
}

/** The counts of the items of a `p.map`. */
export interface MapNote {
  readonly total: number;
  readonly completed: number;
  readonly failed: number;
  readonly running: number;
  readonly endedAt?: number;
}

/** When the code reached each open select, by ID. */
export function sinceOf({ waits = {} }: RunNotes): Map<string, number> {
  return new Map(Object.entries(waits).flatMap(([t, ops]) => ops.map((op) => [op, Number(t)])));
}

/** Running steps that a checkpoint or a lease names. Each write repeats them. */
export const begunMax = 50;

/** An attempt of a step that runs. The members are those of {@link Notes}. */
export interface Begun extends Pick<Notes, "t" | "n" | "w"> {
  readonly op: string;
  readonly is: string;
}

/** What the journal does not have. */
export interface Past {
  /** The last entries of iterations that have ended, and waits that were interrupted. They have no values. */
  readonly entries: readonly PastEntry[];
  /** The steps of those iterations, by label. Those with `counts` also have their tokens. Above 20 labels, the others share one total. */
  readonly totals: { readonly [is: string]: readonly [count: number, ms: number, input?: number, output?: number] };
}

export type PastEntry = JournalEntry | ({ readonly op: string; readonly is: string; readonly left: true } & Notes);

/** `Data` of a process that has not ended. */
export interface StoredData extends Omit<RunningData, "journal" | "process"> {
  readonly journal?: RunningData["journal"];
  /** With `minRelease: "0.5"` the name is in a list: see `workflowOf` in format.ts. */
  readonly process: string | readonly [string];
}

export interface DoneData {
  readonly slct: 1;
  readonly process: string;
  readonly version: string;
  readonly request?: string;
  readonly result: Completion;
  /** It ended with an error, and nobody had cancelled it. */
  readonly failed?: true;
  /** What a retry needs. `undone`: functions of `p.defer` have done something. */
  readonly run?: StoredData & { readonly undone?: true };
  /** The same for the timeline, of a run that cannot be retried. A node that terminates an encoded run cannot decode it. */
  readonly ran?: StoredData;
  /** Of a terminated run: the values that it had exchanged, and that its code has not got. Their channels have no namespace.
   * Of another run that keeps no journal: its unread signals, without their values. */
  readonly unread?: readonly ResultOut[];
  /** It may have had more of those. */
  readonly mayLackValues?: true;
  /** A worker held it at its termination, or had died with it. So a step may have begun of which nothing tells. */
  readonly hadWorker?: true;
  /** The promises that it waited for, with the operations of those waits. */
  readonly promises?: { readonly [chan: string]: string };
  /** It has compensated its work, and has kept no journal that shows this. */
  readonly undone?: true;
  /** Why it has an error although it has not failed. SDKs up to 0.2 do not write it. */
  readonly end?: "cancelled" | "terminated";
  /**
   * A compensation has failed. The run is in `ran` then, because a client up to 0.3 would start it again. False: the message
   * of its error only looks so. SDKs up to 0.3 do not write it.
   */
  readonly owed?: Owed | false;
}

/** The first compensation of a run that has failed, with the operation that it has failed in. */
export interface Owed {
  readonly error: WrittenError;
  readonly op?: string;
  readonly is?: string;
  /** A retry cannot finish it: the run is a flow, or has kept no journal. */
  readonly isFinal?: true;
}

/** What has to be stored of a journal that is not in `Data`. */
export interface JournalChange {
  /** This many of the first entries stay as they are stored. */
  readonly keep: number;
  readonly add: readonly JournalEntry[];
}

/** The run while it goes on, or what it has kept. */
export function runOf(data: RunData): StoredData | undefined {
  return "result" in data ? (data.run ?? data.ran) : data;
}

/** A value that a codec has written. */
export interface Envelope {
  readonly codec: string;
  /** Base64. */
  readonly bytes: string;
  /** The keys of the large values that it names, so that a sweep keeps them. */
  readonly values?: readonly string[];
}

export function isEnvelope(value: unknown): value is Envelope {
  const { codec, bytes } = (value ?? {}) as Partial<Record<keyof Envelope, unknown>>;
  return typeof codec === "string" && typeof bytes === "string";
}

/** The input of a task: that of its activity, and the options of its caller. Times are milliseconds, or text. */
export interface TaskInput {
  readonly activity: string;
  readonly input?: Json;
  readonly timeout?: number | string;
  readonly heartbeat?: number | string;
  readonly retry?: {
    readonly attempts?: number;
    readonly first?: number | string;
    readonly max?: number | string;
    readonly factor?: number;
    readonly never?: readonly string[];
    readonly exhausted?: "fail" | "pause";
  };
  /** For workers that have no definition of the activity. `limited`: it has a concurrency or rate limit. */
  readonly limited?: true;
  readonly keep?: "result";
}

/** All tasks have the same version, because they contain nothing that a replay could find changed. */
export const taskVersion = "1";
/** The operation of its step. The first one is the promise by which it can be completed from outside. */
export const taskOp = "2";

export function taskOf({ task, input }: Pick<RunningData, "task" | "input">): TaskInput | undefined {
  return task && typeof (input as Partial<TaskInput> | null)?.activity === "string"
    ? (input as unknown as TaskInput)
    : undefined;
}

/** The message of the error that a run has ended with. Any `Data` with such a `result` counts. */
export function errorMessageOf(data: unknown): string | undefined {
  const message = (data as { result?: { error?: { message?: unknown } } } | null)?.result?.error?.message;
  return typeof message === "string" ? message : undefined;
}

// ------------------------------------------------------------------------------------------------------------- journal

/**
 * One entry of the journal. It holds either what the code received, in the order in which the code received it, or what
 * the code did and must not do again.
 */
export type JournalEntry = Notes & Outcome & Received & Epoch & Moment & Returning & Late & HostedCall;

/** Of a step or a child that code in another program has called: see src/host/worker/arguments.ts. */
export interface HostedCall {
  /** A hash of the arguments of the step, or of the large input of the child. */
  readonly args?: string;
  /** What the step has changed besides its result. Only the worker can read it. */
  readonly writes?: string;
}

/** Of the last result of a step or a branch that is a case: see sdk/interpreter/event-order.ts. */
export interface Late {
  /** The select whose deadline was over before this result. */
  readonly lateFor?: string;
}

/** Of a value that a stopped branch has not used: see sdk/interpreter/unused.ts. */
export interface Returning {
  /** Of the entry of that branch. The run has the value again. */
  readonly returned?: true | undefined;
}

/** The time of the turn that began with this result or iteration: see sdk/interpreter/clock.ts. Times of the log, in unix ms. */
export interface Moment {
  /** `p.now()`. Absent: the time of the last select. */
  readonly now?: number | undefined;
  /** When a worker got to it, if that was later. Deadlines start then. */
  readonly seen?: number | undefined;
}

/** A rewind with new idempotency keys begins an epoch. Random numbers and the IDs of promises depend on it. */
export interface Epoch {
  /** `Retried.keys` in the turn that began with this result or iteration. Absent: 0. */
  readonly epoch?: number;
  /** The code was in a program that knows no epochs, so it has drawn as in the first one. */
  readonly keepsDraws?: true;
}

/** What the finished iterations of a loop have received. A rewind that drops the loop returns that to the run. */
export interface Received {
  readonly received?: readonly ResultOut[] | undefined;
  /** The number of the values, if they are too large to be kept. */
  readonly lostValues?: number | undefined;
  /** The types of the children that these iterations have left without a result. A rewind searches for them by that. */
  readonly childTypes?: readonly string[] | undefined;
  /** The last promises whose values these iterations have read. A rewind opens them again, and lists them in its dry run. */
  readonly promises?: readonly string[] | undefined;
}

/** What an entry has for the timeline. No replay depends on it. Times are unix ms, by the clock of the worker. */
export interface Notes extends StepNotes {
  /** When the code reached a select or an effect, or when the last attempt of a step began. */
  readonly t?: number;
  /** From then until the worker had the result. */
  readonly ms?: number;
  /** The worker and the number of that attempt. Default 1. */
  readonly w?: string;
  readonly n?: number;
  /** The first and the last of the attempts before it. */
  readonly tries?: readonly Try[];
  /** The earliest timer of a select with several cases. */
  readonly due?: number;
  /** The ID of the run that was started, and its activity if it is a task. */
  readonly child?: string;
  readonly activity?: string;
  /** Of the mark `undo` after an interruption: whether the code has begun further work when it knew of that. */
  readonly cleanedUp?: boolean;
  /** Of the mark `undo`: the children after whose results the code has called `p.defer`. */
  readonly undoes?: readonly string[];
  /** Of a map: how many items run at once from here on. A replay needs this. */
  readonly concurrency?: number;
  /** Of a map in an iteration that has ended. */
  readonly items?: MapNote;
  /** Of the close that answers a request: the name of that request, and why it was refused. */
  readonly answer?: { readonly name: string; readonly error?: WrittenError };
  /** Of a loop within a loop: what it leaves to the outer one. See {@link LoopFrame.spared}. */
  readonly spared?: readonly string[];
}

/** How the timeline shows a step that has a result. */
export interface StepNotes {
  /** The timeline leaves the step out. */
  readonly hidden?: boolean;
  /** The timeline shows this in place of the result. */
  readonly summary?: StepSummary;
  /** The tokens that a model has read and written, as whole numbers. Default 0. The timeline shows and sums them. */
  readonly counts?: { readonly inputTokens?: number; readonly outputTokens?: number };
}

/** A value that is built from parts of a result. A path such as `["items", 0, "name"]` names a part, so none is stored twice. */
export type StepSummary =
  /** The part itself, or null if it is missing. */
  | { readonly path: Path }
  /** One string of all these parts that are strings. */
  | { readonly join: readonly Path[] }
  | { readonly list: readonly StepSummary[] }
  | { readonly fields: { readonly [name: string]: StepSummary } };

/** An attempt that has failed, with its error in short. */
export interface Try extends Pick<Notes, "t" | "ms" | "w" | "n"> {
  readonly error: WrittenError;
}

/** How an operation has ended. */
export type Outcome =
  /** A select ended. `data` is what a receive got; `ok` and `closed` are only there for a closed channel. */
  | {
      readonly op: string;
      readonly is: string;
      /** Time of the log, unix ms. */
      readonly at: number;
      readonly case: number;
      readonly data?: Json;
      readonly ok?: false;
      readonly closed?: true;
      /** The channel, if it was closed with an error: a run has failed, or a promise was rejected. */
      readonly chan?: string;
      /**
       * Of a cancellation: the code is told even if it does not wait at that moment, and undoing is not interrupted. SDKs
       * before 0.2 do not write it.
       */
      readonly kept?: true;
      /** The schema has refused `data`, and the select has waited again. */
      readonly refused?: WrittenError;
    }
  /**
   * A step or a loop ended. `lost` says why `value` is not what the step returned, `told` that the body of the loop knew
   * of a cancellation.
   */
  | ({ readonly op: string; readonly is: string; readonly lost?: string; readonly told?: true } & Stored)
  | {
      readonly op: string;
      readonly is: string;
      readonly error: WrittenError;
      readonly told?: true;
      readonly last?: FailedIteration;
    }
  /** The code made or closed a channel, or started a process. `did` is an error if the service refused it. */
  | {
      readonly op: string;
      readonly is: string;
      readonly did: true | WrittenError;
      /** Fingerprint of the input of a process that was started. */
      readonly given?: string;
      /** In the run of a message, of the start of its object: the value of the message. No replay depends on it. */
      readonly sent?: Json | undefined;
      /** The process is a message whose ID has the key of the object and the handler. SDKs before 0.2 left them out. */
      readonly keyed?: true;
      /** The process was started after so many retries of this one. That is part of its ID. */
      readonly round?: number;
      /** Of the mark `failed`: the processes whose results the code still waited for. */
      readonly calls?: readonly string[];
      /** Of the mark `failed`: the operations whose errors have ended the run. */
      readonly causes?: readonly string[];
      /** Of the mark `undo`: operations that ended after the failure, in code that went on. */
      readonly wentOn?: readonly string[];
    };

/** Entries of the journal: the process has failed, and it begins to undo. */
export const marks = { failed: "failed", undo: "undo" } as const;

/** Where a loop is. */
export interface LoopFrame extends Received, Epoch, Moment {
  /** Number of the iteration, from 0. */
  readonly n: number;
  readonly carry: Json;
  /** The carry is `undefined`, for which JSON has null. */
  readonly none?: true | undefined;
  readonly dates?: Stored["dates"];
  /** `p.vars` at the start of the iteration, if there were any. */
  readonly vars?: { readonly [name: string]: Json };
  /** The process was cancelled before this iteration began, and the code was told of it or not. */
  readonly cancelled?: true | "untold";
  /**
   * IDs of the children and promises of earlier iterations that keep their channels, because the carry names them. Workers up
   * to 0.3 drop it.
   */
  readonly spared?: readonly string[] | undefined;
  /** When the loop began. */
  readonly t?: number;
}

/** The iteration in which a loop failed, for a retry. */
export interface FailedIteration {
  readonly frame: LoopFrame;
  readonly journal: readonly JournalEntry[];
  /** It was too large to be kept, and has had more than timers and steps that may execute again. */
  readonly hadEffects?: true;
  /** The loops that still ran in its threads, and the processes whose results it still waited for. Absent if it was too large. */
  readonly loops?: { readonly [op: string]: LoopFrame };
  readonly calls?: readonly string[];
  /** The operations whose errors have ended it. */
  readonly causes?: readonly string[];
}

/** A step that failed and will be tried again. */
export interface StepRetry extends Pick<HostedCall, "args"> {
  readonly is: string;
  /** Attempts that have failed so far. */
  readonly attempts: number;
  /** After so many failures the step gives up. Only for display: absent without a limit, and up to release 0.3.0. */
  readonly attemptsMax?: number;
  /** Further attempts, whose worker died. */
  readonly lost?: number;
  readonly error: WrittenError;
  /** The last heartbeat details of the failed attempt. */
  readonly details?: Json;
  readonly tries?: Notes["tries"];
  /** When the next attempt is due, while the state has no room for its timer. */
  readonly dueAt?: number;
  /** Its attempts are used up, and its worker pauses the run as soon as no other step runs. It has no timer until then. */
  readonly isExhausted?: true;
}

/** Steps that will be tried again and have the same counts. `steps` has their labels by operation. */
export interface RetryGroup extends Pick<StepRetry, "attempts" | "lost" | "dueAt"> {
  readonly steps: { readonly [op: string]: string };
}

// -------------------------------------------------------------------------------------------------------------- values

/** A value as it is stored. JSON has no `undefined`: with `none`, the null in `value` stands for it. */
export interface Stored {
  readonly value: Json;
  readonly none?: true | undefined;
  /** The texts in `value` that were dates. SDKs up to 0.2 neither write nor read it: they leave them as text. */
  readonly dates?: readonly Path[] | undefined;
}

/** The names and positions that lead to a part of a value. */
export type Path = readonly (string | number)[];

export interface StoredInput {
  readonly input: Json;
  /** The input is `undefined`, for which JSON has null. */
  readonly none?: true | undefined;
  /** Where the input has dates. SDKs before 0.2 neither write nor read it: they leave them as text. */
  readonly dates?: readonly Path[] | undefined;
}

/**
 * What the schema of the handler has still to do with an input. Without it: nothing.
 * - `true`: code gave it, in the form that the handler gets. The schema checks it.
 * - `"outside"`: it has the form that the schema takes. The worker replaces it with the output of the schema. Workers of
 *   0.2 read this as `true`.
 */
export type Raw = true | "outside";

/** How a process ended. Also the value of its result channel, and of every settled promise. */
export type Completion =
  | Stored
  /** A run that has ended has `status` here if the code of its error suggests another one: see `statusIn` in end.ts. */
  | { readonly error: WrittenError; readonly status?: "failed" | "cancelled" | "terminated" };

/** An error as it is stored in a journal or in the result of a process. */
export type WrittenError = {
  readonly message: string;
  readonly code?: string;
  readonly details?: Json;
  /** Own fields of an error that is no {@link Failure}, in short. */
  readonly fields?: Fields;
  readonly cause?: WrittenError;
  /** The class of what was thrown, unless it is `Error` or one of the SDK's. SDKs up to 0.3 neither write nor read it. */
  readonly class?: string;
  /** Where it was thrown, the innermost call first: `total (src/invoice.ts:41:7)`. As `class`; trace.ts has the limits. */
  readonly frames?: readonly string[];
  /** See {@link Failure.maybeDone}. */
  readonly maybeDone?: true;
  /** The body of a loop threw it, and it is no {@link Failure}: if nothing catches it, the process is paused. */
  readonly bug?: true;
};

/** Fields of an error, as JSON. */
export type Fields = { readonly [name: string]: Json };

/** Text that travels with a process to all that it starts, such as a tenant or a trace. */
export type ProcessHeaders = Record<string, string>;

// ------------------------------------------------------------------------------------------------- inboxes and streams

/** A message as its channel has it. */
export interface StoredSignal extends Omit<Stored, "none"> {
  readonly headers?: ProcessHeaders;
  /** The run or the token that has sent it, and when. They come first, because a list of values shows only beginnings. */
  readonly from?: string;
  readonly t?: number;
  /** It came by HTTP. A window passes this on to the run that it starts: see {@link Raw}. */
  readonly raw?: "outside";
}

/** A value that was sent to the raw channel is the message itself. */
export function storedSignalOf(sent: Json | undefined = null): StoredSignal {
  const isStoredSignal = typeof sent === "object" && sent !== null && ("value" in sent || isEnvelope(sent));
  return isStoredSignal ? (sent as unknown as StoredSignal) : { value: sent };
}

/** The most unread messages of one inbox. */
export const unreadSignalsMax = 10_000;

/** Values of a stream that are stored together. Without `by`, a value has the step of the one before it. */
export type Batch = (readonly [value: Json, attempt: number, dates?: readonly Path[], by?: Publisher])[];

/** The step that has published a value. SDKs up to 0.2 neither write nor read it. */
export interface Publisher {
  readonly op: string;
  readonly name: string;
  /** Operations of other steps and of loops whose earlier values in this stream are void. */
  readonly voids?: readonly string[];
}

/** What the next worker must know to continue the streams of a run. Workers up to 0.2 drop it. */
export interface Publishing {
  /** Steps that have not ended, by operation: the last attempt that has published, and its streams. */
  readonly steps?: { readonly [op: string]: readonly [attempt: number, ...streams: string[]] };
  /** The lengths of the streams that may have grown since. */
  readonly open?: { readonly [stream: string]: number };
  /** The `voids` of the next value of each stream. */
  readonly voids?: { readonly [stream: string]: readonly string[] };
}

/** A batch begins at each multiple of this, so a reader can begin there. */
export const batchMax = 100;

// ------------------------------------------------------------------------------------------------------------- selects

/** The ID of the select that starts a run. Every run begins with it and with `cancelSelect`. */
export const startSelect = "start";
/** Why a called run is cancelled when its caller, or the scope of the call, ends. */
export const callerEndedReason = "who called it has ended";
/** With this select, a process that waits for a limit tells its priority. */
export const prioritySelect = "priority";
/** Prefix of the timer that hands an ended process to a worker if a client dies while it retries or restarts it. */
export const repairSelect = "repair";

const placePrefix = "take.";

/** The name of the places that the select `op` of the code takes. Also the ID of the select that takes them again after a retry. */
export function placeName(op: string): string {
  return placePrefix + op;
}

/** Reverse of {@link placeName}. Undefined for other names. */
export function readPlaceName(name: string): string | undefined {
  return name.startsWith(placePrefix) ? name.slice(placePrefix.length) : undefined;
}

/** ID of the select that waits for the next attempt of a step. */
export function retrySelect(op: string, attempts: number): string {
  return `${op}~${attempts}`;
}

/** A select that only wakes a run. Workers of all releases ignore the result of a timer that no step waits for. */
export const wakeSelect = retrySelect(startSelect, 0);

/** Reverse of {@link retrySelect}. Undefined for other IDs. */
export function readRetrySelect(id: string): { readonly op: string; readonly attempts: number } | undefined {
  const [, op, attempts] = /^(.+)~(\d+)$/.exec(id) ?? [];
  return op === undefined ? undefined : { op, attempts: Number(attempts) };
}

// -------------------------------------------------------------------------------------------------------------- leases

/** The lease on a run, as a node knows it. `details` are those of its last extension. */
export interface Holder {
  readonly lock: string;
  readonly worker?: string | undefined;
  readonly details?: Json | undefined;
}

/**
 * The details of a lease: the last heartbeat of each step, by operation. `begun` has the steps that began without a checkpoint,
 * each with the `turn` of the data at that time. A node that serves a task over HTTP adds `heardAt`: see runs/rules/task.ts.
 */
export type LeaseDetails = { readonly [op: string]: Json } & {
  readonly begun?: readonly Extract<LeaseStep, Begun>[];
  /** The same of a run with a codec. */
  readonly hidden?: readonly LeaseStep[];
  readonly returned?: Returned;
};

/** With a codec it has only a fingerprint of its label. */
export type LeaseStep = { readonly turn: number } & (Begun | { readonly op: string; readonly hidden: string });

/** Why the last worker has given the run back. Workers up to 0.3 neither write nor read it. */
export interface Returned {
  readonly code: "code_changed" | "no_version" | "given_back";
  readonly message: string;
  /** When a worker first gave this reason. */
  readonly since: number;
  /** The operation at which the new version does not fit. */
  readonly op?: string;
  /** A fingerprint of the commit that was refused, and how often it was. */
  readonly commit?: string;
  readonly refusals?: number;
  /** Attempts had begun that the worker could not record. */
  readonly lostAttempts?: true;
  /** A lease had run out before. A resume resets the attempts of the state, which also say so. */
  readonly workerDied?: true;
}

/** Anybody may write the details of a lease. */
export function returnedIn(details: unknown): Returned | undefined {
  const { returned } = (details ?? {}) as { readonly returned?: Partial<Returned> | null };
  const isKnown = ["code_changed", "no_version", "given_back"].includes(returned?.code ?? "");
  return isKnown && typeof returned?.message === "string" && typeof returned.since === "number"
    ? (returned as Returned)
    : undefined;
}
