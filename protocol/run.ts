/**
 * The format of a run: the `Data` of its state, its journal, and the values in its channels. It is a wire format: clients and
 * workers of different versions read each other's.
 */
import type { Json, ResultOut } from "./answers.js";

// ---------------------------------------------------------------------------------------------------------------- data

/** `Data` of a process, before and after its end. */
export type ProcessData = StoredData | DoneData;

/**
 * Versions of the format. `apart`: the journal is not in `Data`, but in the journal of the state. `extended`: an entry
 * of the journal is `keyed`, or the process has a time limit, was retried, or waits for a limit with a priority. SDKs of
 * release 0.1.0 know only the first, and leave such a process to others.
 */
export const layouts = { whole: 1, apart: 2, extended: 3 } as const;

export interface RunningData extends StoredInput {
  readonly slct: (typeof layouts)[keyof typeof layouts];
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
  /** How many times the process has been put back. */
  readonly turn: number;
  readonly journal: readonly JournalEntry[];
  /** Running loops, by operation. */
  readonly loops?: { readonly [op: string]: LoopFrame };
  /** Steps that wait for their next attempt, by operation. */
  readonly retries?: { readonly [op: string]: StepRetry };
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
  readonly headers?: ProcessHeaders;
  /** The time limit of the run. It is the second case of the select for the cancellation. */
  readonly timeoutMs?: number;
  /** How many values each stream has. */
  readonly streams?: { readonly [name: string]: number };
  /** The highest attempt in its streams. */
  readonly lastAttempt?: number;
  /**
   * `round`: the number of retries. `keys`: the last one that asked for new idempotency keys. `at` and `attempts`: the time and
   * the `lastAttempt` at the last one.
   */
  readonly retried?: { readonly round: number; readonly keys: number; readonly at: number; readonly attempts?: number };
  /**
   * A retry has removed failures from the journal. Entries from the position `at` on may have followed from them. `children`
   * says of called processes that had failed whether they go on.
   */
  readonly gaps?: { readonly at: number; readonly children: { readonly [id: string]: boolean } };
}

/** `Data` of a process that has not ended. */
export type StoredData = Omit<RunningData, "journal"> & Partial<Pick<RunningData, "journal">>;

export interface DoneData {
  readonly slct: typeof layouts.whole;
  readonly process: string;
  readonly version: string;
  readonly request?: string;
  readonly result: Completion;
  /** It ended with an error, and nobody had cancelled it. */
  readonly failed?: true;
  /** What a retry needs. `undone`: functions of `p.defer` have done something. */
  readonly run?: StoredData & { readonly undone?: true };
}

/** What `Data` has of a process that goes on. */
export function storedData({ journal, ...rest }: RunningData): StoredData {
  return rest.slct === layouts.apart ? rest : Object.assign(rest, { journal });
}

export function isProcessData(data: unknown): data is ProcessData {
  if (typeof data !== "object" || data === null || !("slct" in data) || !("process" in data)) return false;
  return Object.values<unknown>(layouts).includes(data.slct);
}

export function isDoneData(data: unknown): data is DoneData {
  return isProcessData(data) && "result" in data;
}

/** The run while it goes on, or what a failed one has kept for a retry. */
export function runOf(data: ProcessData): StoredData | undefined {
  return "result" in data ? data.run : data;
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
export type JournalEntry =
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
export interface LoopFrame {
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
}

/** The iteration in which a loop failed, for a retry. */
export interface FailedIteration {
  readonly frame: LoopFrame;
  readonly journal: readonly JournalEntry[];
  /** The loops that still ran in its threads, and the processes whose results it still waited for. */
  readonly loops?: { readonly [op: string]: LoopFrame };
  readonly calls?: readonly string[];
  /** The operations whose errors have ended it. */
  readonly causes?: readonly string[];
}

/** A step that failed and will be tried again. */
export interface StepRetry {
  readonly is: string;
  /** Attempts that have failed so far. */
  readonly attempts: number;
  /** Further attempts, whose worker died. */
  readonly lost?: number;
  readonly error: WrittenError;
  /** The last heartbeat details of the failed attempt. */
  readonly details?: Json;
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
export type Completion = Stored | { readonly error: WrittenError };

/** An error as it is stored in a journal or in the result of a process. */
export type WrittenError = {
  readonly message: string;
  readonly code?: string;
  readonly details?: Json;
  /** Own fields of an error that is no {@link Failure}, in short. */
  readonly fields?: Fields;
  readonly cause?: WrittenError;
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
export interface Letter extends Omit<Stored, "none"> {
  readonly headers?: ProcessHeaders;
}

/** The most unread messages of one inbox. */
export const lettersMax = 10_000;

/** Values of a stream that are stored together. */
export type Batch = (readonly [value: Json, attempt: number, dates?: readonly Path[]])[];

/** A batch begins at each multiple of this, so a reader can begin there. */
export const batchMax = 100;

// ------------------------------------------------------------------------------------------------------------- selects

/** IDs of the two selects that every process begins with: one starts it, the other cancels it. */
export const startSelect = "start";
export const cancelSelect = "cancel";
/** With this select, a process that waits for a limit tells its priority. */
export const prioritySelect = "priority";
/** Prefix of the timer that hands an ended process to a worker if a client dies while it retries or restarts it. */
export const repairSelect = "repair";

/** The lease on a run, as a node knows it. `details` are those of its last extension. */
export interface Holder {
  readonly lock: string;
  readonly worker?: string | undefined;
  readonly details?: Json | undefined;
}

// -------------------------------------------------------------------------------------------------------------- pauses

/** The reason of a pause begins with this when the code of the process threw an error that is no Failure. */
export const bugReason = "its code threw ";

/** The service has paused the state: its attempts are used up, or its callback has failed for too long. */
export function isOutOfAttempts(pausedReason: string | undefined): boolean {
  return pausedReason === "attempts" || pausedReason === "callback";
}

/** The state is paused, and no person has asked for that. */
export function gaveUp(pausedReason = ""): boolean {
  return isOutOfAttempts(pausedReason) || pausedReason.startsWith(bugReason);
}
