/**
 * Decides for a task what the SDK's worker decides by running its code: whether an attempt begins, and what its end stores.
 *
 * The code of every task is the same, one step (sdk/library/activity.ts). So a node needs no interpreter to serve it to
 * a worker in another language, and it stores what the interpreter would: either kind of worker can continue the task.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import type { Json, ResultOut, StateOut } from "../../protocol/http/responses.ts";
import {
  attemptsMade,
  died,
  lostEntry,
  type Backoff,
  afterAttempt,
  afterLostAttempt,
  type TryNotes,
} from "../format/attempts.ts";
import { durationText, parseDuration } from "../../protocol/duration.ts";
import { endOf, endStatusOf } from "../format/end.ts";
import { factsOf, withFacts, readAs, writeRun } from "../format/format.ts";
import { readData, writeStepNotes } from "../stored.ts";
import { labelOf } from "../format/operation.ts";
import { exhaustedReason } from "../format/pauses.ts";
import type { SelectBody } from "../../protocol/http/requests.ts";
import { cancelSelect } from "../../protocol/frozen/names.ts";
import { marks, readRetrySelect, retrySelect, startSelect, taskOp, taskVersion } from "../format/run.ts";
import type {
  Completion,
  DoneData,
  JournalEntry,
  LeaseDetails,
  Notes,
  RunningData,
  StoredData,
  TaskInput,
  WrittenError,
} from "../format/run.ts";
import { interruptionError, startNow } from "../format/start.ts";

/** A task whose step has not ended. */
export interface Task {
  readonly state: StateOut;
  /** The data has the start in its journal, once the start has fired. */
  readonly data: RunningData;
  readonly input: TaskInput;
  /** The label of the task's step. */
  readonly is: string;
}

/** What a node stores. Without `add`, the task has ended. With `pause`, the task is first paused for that reason. */
export type Change =
  | { readonly data: RunningData; readonly add: readonly SelectBody[]; readonly pause?: string }
  | { readonly data: DoneData };

/** What a node remembers of an attempt, in the details of its lease. */
export interface Attempt {
  readonly n: number;
  /** When the attempt began. `heardAt` is the time of its last heartbeat. */
  readonly t: number;
  readonly heardAt: number;
  readonly w?: string | undefined;
  readonly details?: Json | undefined;
}

export interface Failed {
  readonly error: WrittenError;
  readonly isFinal?: boolean | undefined;
  readonly retryAfterMs?: number | undefined;
}

/** A lease that ends at a time limit can end this much earlier by the clock of the log. */
const slackMs = 250;

/**
 * Reads a run as a task. Returns undefined if only the SDK's worker can continue the run, because it is no task or its
 * step has returned `pending()`.
 */
export function taskIn(state: StateOut, stored: StoredData, nowMs: number): Task | undefined {
  const input = stored.input as unknown as TaskInput | null;
  // The input and the version decide. The caller compares the activity with those that its worker serves.
  if (typeof input?.activity !== "string" || stored.version !== taskVersion) return undefined;
  const { journal = [], ended = [] } = stored;
  const isBeyondStart =
    (state.JournalLength ?? 0) > 1 || journal.some(({ op }) => op !== startSelect && op !== cancelSelect);
  if (isBeyondStart || ended.some(isPending)) return undefined;
  const { isApart } = factsOf(stored);
  const at = resultOf(state, startSelect)?.At ?? (isApart ? state.CreatedAt : undefined);
  const start =
    journal.find(({ op }) => op === startSelect) ??
    (at && { op: startSelect, is: startSelect, at, case: 0, ...notesOf(input, { t: nowMs }) });
  const data: RunningData = {
    ...without(withFacts(readData(stored), { isApart: false }), "gaps", "begun", "quirks"),
    ...(input.keep === "result" && { keep: input.keep }),
    journal: start ? [start] : [],
  };
  return { state, data, input, is: labelOf({ kind: "step", name: input.activity }) };
}

/** The error of a task that was cancelled or has timed out. */
export function interruptionOf({ state, data }: Task): WrittenError | undefined {
  const result = resultOf(state, cancelSelect);
  return result && interruptionError(data, result.Case, result.Data);
}

// ----------------------------------------------------------------------------------------------------------- beginning

/** An attempt begins, after `checkpoint` is stored if there is one. */
export interface Beginning {
  readonly attempt: Attempt;
  readonly checkpoint?: RunningData;
}

/** Decides whether a task that was just delivered begins an attempt, sleeps, or ends. */
export function begin(task: Task, worker: string | undefined, nowMs: number): Beginning | Change {
  const { state, data, is } = task;
  const [known] = data.ended ?? [];
  const earlier = (state.Attempt ?? 1) > 1 ? attemptOf(task, state.LastDetails) : undefined;
  const excess = earlier && excessOf(task, earlier, (state.LastErrorAt ?? nowMs) + slackMs, state.LastDetails);
  const interruption = interruptionOf(task);
  const { result, error } = readAs(known, "step") ?? {};
  if (result) return endedWith(task, known, completionOf(result.value));
  if (interruption) return endedWith(task, undefined, { error: interruption });
  if (earlier && excess) return fail(task, earlier, { error: excess }, state.LastErrorAt ?? nowMs);
  if (error?.code === "worker_died" && pauses(task)) return lose(task, attemptOf(task, state.LastDetails), nowMs);
  if (error) return endedWith(task, known, { error });
  if (earlier && isAtMostOnce(task)) return lose(task, earlier, nowMs);
  const isSleeping = state.Selects.some(({ ID, Result }) => Result === undefined && readRetrySelect(ID));
  if (isSleeping || data.journal.length === 0) return { data: next(data), add: [] };
  const counted = earlier ? withLost(task, earlier) : data;
  const retry = counted.retries?.[taskOp];
  const details = earlier?.details ?? retry?.details;
  const attempt = { n: attemptsMade(retry) + 1, t: nowMs, heardAt: nowMs, w: worker, details };
  if (isAtMostOnce(task)) return { attempt, checkpoint: { ...next(data), ended: [lostEntry({ op: taskOp, is })] } };
  return { attempt, ...(earlier && { checkpoint: next(counted) }) };
}

// ----------------------------------------------------------------------------------------------------------- the lease

/** The attempt that holds the task, or held it last. A lease has no details until it is first extended. */
export function attemptOf({ state, data }: Task, details: Json | undefined, worker?: string): Attempt {
  const retry = data.retries?.[taskOp];
  const n = attemptsMade(retry) + 1;
  const { begun, heardAt, [taskOp]: last = retry?.details } = (details ?? {}) as LeaseDetails;
  const { t = state.UpdatedAt, w = worker } = (begun instanceof Array && begun.find((one) => (one.n ?? 1) === n)) || {};
  return { n, t, heardAt: typeof heardAt === "number" ? Math.max(heardAt, t) : t, w, details: last };
}

/** The details for the lease, which {@link attemptOf} reads again. The timeline and the SDK's worker read them too. */
export function detailsOf({ data, is }: Task, { n, t, heardAt, w, details }: Attempt): Json {
  const begun = [{ op: taskOp, is, t, n, ...(w !== undefined && { w }), turn: data.turn }];
  return { ...(details !== undefined && { [taskOp]: details }), begun, heardAt };
}

export function limitsOf({ input }: Pick<Task, "input">): {
  readonly timeoutMs: number | undefined;
  readonly heartbeatMs: number | undefined;
} {
  return { timeoutMs: msOf(input.timeout), heartbeatMs: msOf(input.heartbeat) };
}

/** When the attempt exceeds its time or has been silent for too long. */
export function deadlineOf(task: Task, { t, heardAt }: Attempt): number {
  const { timeoutMs = Infinity, heartbeatMs = Infinity } = limitsOf(task);
  return Math.min(t + timeoutMs, heardAt + heartbeatMs);
}

/**
 * The error of an attempt that has exceeded a time limit at `atMs`. This covers only attempts over HTTP, because the
 * SDK's worker enforces the limits of its own attempts.
 */
export function excessOf(
  task: Task,
  attempt: Attempt,
  atMs: number,
  details: Json | undefined,
): WrittenError | undefined {
  const { begun, heardAt } = (details ?? {}) as LeaseDetails;
  const isOurs = heardAt !== undefined && begun?.[0]?.t === attempt.t && (heardAt as number) >= attempt.t;
  if (!isOurs || atMs < deadlineOf(task, attempt)) return undefined;
  const { timeout, heartbeat } = task.input;
  const isLate = deadlineOf(task, attempt) === attempt.t + (msOf(timeout) ?? Infinity);
  const message = `${task.is} ${isLate ? "took" : "was silent for"} longer than ${durationText(isLate ? timeout : heartbeat)}`;
  return {
    message,
    code: "timeout",
    details: { Kind: isLate ? "step" : "heartbeat", Details: attempt.details ?? null },
  };
}

// --------------------------------------------------------------------------------------------- the end of an attempt

export function complete(task: Task, attempt: Attempt, output: Json | undefined, nowMs: number): Change {
  const value = output === undefined ? {} : { value: output };
  const entry = { op: taskOp, is: task.is, value, ...stepNotes(task, attempt, nowMs), ...writeStepNotes(task.is) };
  return endedWith(task, entry, completionOf(value));
}

/** Ends a failed attempt, and applies the retry policy of the task's caller. */
export function fail(task: Task, attempt: Attempt, { error, isFinal, retryAfterMs }: Failed, nowMs: number): Change {
  const { data, input, is } = task;
  const interruption = interruptionOf(task);
  const step = { seed: data.seed, op: taskOp, is, backoff: backoffOf(task) };
  const after = afterAttempt(step, data.retries?.[taskOp], {
    error: interruption ?? error,
    isRefusal: isFinal ?? false,
    isNeverRetried: error.code !== undefined && (input.retry?.never ?? []).includes(error.code),
    isInterrupted: interruption !== undefined,
    hasAskedToWait: retryAfterMs !== undefined,
    details: attempt.details,
    notes: input.keep === "result" ? undefined : tryNotes(attempt, nowMs),
  });
  if (after.kind === "failed") {
    const entry = { op: taskOp, is, error: after.error, ...stepNotes(task, attempt, nowMs) };
    return endedWith(task, entry, { error: after.error });
  }
  const { retry } = after;
  const After = after.kind === "exhausted" ? 0 : (retryAfterMs ?? after.pauseMs);
  return {
    data: { ...next(data), retries: { [taskOp]: retry } },
    add: [{ ID: retrySelect(taskOp, retry.attempts), Cases: [{ Op: caseOps.time, After }] }],
    ...(after.kind === "exhausted" && { pause: exhaustedReason(taskOp, retry) }),
  };
}

/**
 * The worker releases the task. An attempt that has begun is lost. That does not count against the retry policy, unless
 * the policy has only one attempt.
 */
export function release(task: Task, attempt: Attempt, hasBegun: boolean, nowMs: number): Change {
  if (hasBegun && isAtMostOnce(task)) return lose(task, attempt, nowMs);
  return { data: next(hasBegun ? withLost(task, attempt) : task.data), add: [startNow] };
}

/** The only attempt of the task is lost. */
function lose(task: Task, attempt: Attempt, nowMs: number): Change {
  if (pauses(task)) return fail(task, attempt, { error: died(task.is, attempt.n) }, nowMs);
  const entry = lostEntry({ op: taskOp, is: task.is });
  return endedWith(task, entry, { error: { ...died(task.is, 1), maybeDone: true } });
}

function withLost({ data, input, is }: Task, { n, w, details }: Attempt): RunningData {
  const notes = input.keep === "result" ? undefined : { n, ...(w !== undefined && { w }) };
  const retry = afterLostAttempt(is, data.retries?.[taskOp], { attempt: n, notes });
  return { ...data, retries: { [taskOp]: details === undefined ? retry : { ...retry, details } } };
}

function endedWith(task: Task, step: JournalEntry | undefined, outcome: Completion): Change {
  const { state, data, input } = task;
  const cancellation = resultOf(state, cancelSelect);
  const status = endStatusOf(outcome, cancellation?.Case === 0);
  const result = "error" in outcome ? { error: { code: "failed", ...outcome.error } } : outcome;
  const journal = [
    ...data.journal,
    ...(cancellation ? [entryOf(cancellation)] : []),
    ...(step ? [step] : []),
    ...("error" in outcome ? [mark(marks.failed, step), mark(marks.undo)] : []),
  ];
  const isAbortedOnce = cancellation && step && "error" in outcome && input.retry?.attempts === 1;
  const aborted = isAbortedOnce && {
    aborted: [{ op: step.op, is: step.is, after: cancelSelect, once: true as const }],
  };
  // A task is one step, so no work has followed its failure.
  const followed = status === "failed" && { followed: [] };
  const run = writeRun({ ...without(next(data), "retries"), journal, ...aborted, ...followed });
  const kept = status === "failed" ? { forRetry: run } : input.keep !== "result" && { forTimeline: run };
  return { data: endOf(data, { status, result, ...kept }) };
}

// ---------------------------------------------------------------------------------------------------------------- parts

/** The data for the next write. The turn rises, so that no worker continues the task from its memory. */
export function next(data: RunningData): RunningData {
  return { ...without(data, "ended", "queued", "defaults"), turn: data.turn + 1 };
}

function without<T extends object>(
  data: T,
  ...fields: readonly (keyof T & ("gaps" | "begun" | "ended" | "retries" | "queued" | "quirks" | "defaults"))[]
): T {
  return Object.fromEntries(
    Object.entries(data).filter(([field]) => !(fields as readonly string[]).includes(field)),
  ) as T;
}

function resultOf({ Selects }: StateOut, select: string): ResultOut | undefined {
  return Selects.find(({ ID }) => ID === select)?.Result;
}

function entryOf({ Select, At, Case, Data }: ResultOut): JournalEntry {
  return { op: Select, is: Select, at: At, case: Case, ...(Data !== undefined && { data: Data }), kept: true };
}

function mark(op: string, cause?: JournalEntry): JournalEntry {
  return { op, is: op, did: true, ...(cause && { causes: [cause.op] }) };
}

/** Whether the step has returned `pending()`, or something else that only the SDK's worker can read. */
function isPending(entry: JournalEntry): boolean {
  const { value = {} } = readAs(entry, "step")?.result ?? {};
  return typeof value !== "object" || value === null || "pending" in value;
}

function completionOf(value: Json): Completion {
  const { value: output } = value as { readonly value?: Json };
  return output === undefined ? { value: null, none: true } : { value: output };
}

function notesOf<N extends Notes>({ keep }: TaskInput, notes: N): N | Record<string, never> {
  return keep === "result" ? {} : notes;
}

function tryNotes({ n, t, w }: Attempt, nowMs: number): TryNotes {
  return {
    t,
    ms: Math.max(0, nowMs - t),
    ...(w !== undefined && { w }),
    ...(n > 1 && { n }),
  };
}

function stepNotes({ data, input }: Task, attempt: Attempt, nowMs: number): Notes {
  const tries = data.retries?.[taskOp]?.tries;
  return notesOf(input, { ...tryNotes(attempt, nowMs), ...(tries && { tries }) });
}

function isAtMostOnce({ input }: Task): boolean {
  return input.retry?.attempts === 1;
}

function pauses({ input }: Task): boolean {
  return input.retry?.exhausted === "pause";
}

function backoffOf({ input: { retry = {} } }: Task): Backoff {
  const { attempts, factor, exhausted } = retry;
  return { attempts, factor, exhausted, firstMs: msOf(retry.first), maxMs: msOf(retry.max) };
}

function msOf(duration: number | string | undefined): number | undefined {
  return typeof duration === "string" ? parseDuration(duration) : duration;
}
