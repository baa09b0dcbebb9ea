/**
 * Decides what a run keeps when it goes back to one of its operations. runs/reset.ts makes the requests.
 *
 * It is a retry from that operation, whatever the status of the run. So workers of all releases that know retries carry it out.
 */
import type { ResultOut } from "./answers.js";
import { names, placeholdersOf } from "./fork.js";
import { errorOf, factsOf, readAs, withFacts } from "./format.js";
import { isInboxOf, isMessage, inboxChannel } from "./names.js";
import { caseOps, nameIn, parseLabel, stepNameIn } from "./operation.js";
import { isOwedMark, owedBy } from "./owed.js";
import { noSuchPoint, type RetryPlan } from "./retry.js";
import { endOp, rollBack, type Rollback } from "./rollback.js";
import { cancelSelect } from "./frozen/names.js";
import { marks, startSelect, type JournalEntry, type RunningData, type StoredData } from "./run.js";
import type { AgainOut } from "./runs.js";
import type { Seen } from "./summary.js";

export interface ResetPlan extends RetryPlan {
  /** The steps that have not ended, and run again. */
  readonly running: readonly AgainOut[];
  /** The run has ended, or has begun to. */
  readonly isEnding: boolean;
  readonly warnings: readonly string[];
}

/** The timeline shows it in place of the failure that a retry removes. */
const error = { message: "the run was reset", code: "reset" };

/** The fields about work that has not ended, and about the end. */
const dropped = [
  ...["retries", "moreRetries", "ended", "begun", "waits", "next", "partial", "admission", "queued"],
  ...["interrupted", "undone"],
];

const compensatesNothing = "A reset compensates nothing, and the steps run again with new idempotency keys.";
const keepsUndone = "The run has compensated work. It keeps the results of earlier steps even if that has undone them.";

/**
 * Where a reset goes. For another version, a run needs no step if it has not begun. Nor does one that no worker has continued
 * since its last reset, whose step has left the journal.
 */
export function pointFor(
  { journal, gaps, retried }: StoredData,
  { from, version }: { readonly from?: string | undefined; readonly version?: string | undefined },
): string | undefined {
  if (version === undefined) return from;
  if (journal?.length === 0) return startSelect;
  return gaps && (from === undefined || from === retried?.step) ? endOp : from;
}

/** @param old the run before its reset */
export function inVersion<Data extends StoredData>(data: Data, old: StoredData, version = old.version): Data {
  const writtenBy = old.gaps?.version ?? old.version;
  if (version === writtenBy) return { ...data, version };
  if (factsOf(data).isUnpinned) return { ...withFacts(data, { isUnpinned: false }), version };
  return { ...data, version, ...(data.gaps && { gaps: { ...data.gaps, version: writtenBy } }) };
}

/** @param old with its journal, or the outline of that. @returns the plan, or why the run cannot be reset */
export function planReset(seen: Seen, old: RunningData, from: string): ResetPlan | string {
  const { state, ownId: id, done } = seen;
  const open = new Set(placeholdersOf(seen, old));
  const whole = { ...old, journal: [...withAbortedFirst(old.journal, from), ...open] };
  const objection = objectionTo(seen, whole);
  if (objection !== undefined) return `${state.ID} cannot be reset: ${objection}.`;
  const point = rollBack(whole, error, from) ?? (from === startSelect ? toStart(whole) : undefined);
  if (point ? point.journal.length < point.at : whole.journal.some(({ op, is }) => op === from || nameIn(is) === from))
    return `${state.ID} had failed or was cancelled before ${JSON.stringify(from)} ended. Choose an earlier step.`;
  if (point === undefined) return noSuchPoint(state.ID, whole, from);
  const isStored = (entry: JournalEntry) => !open.has(entry);
  const journal = point.journal.filter(isStored);
  const rollback = { ...point, journal, at: journal.length, removed: point.removed.filter(isStored) };
  const kept = Object.fromEntries(Object.entries(old).filter(([name]) => !dropped.includes(name)));
  // With the next turn, no worker continues the run from its memory.
  const data = {
    ...(kept as unknown as RunningData),
    turn: old.turn + 1,
    ...(journal.length === 0 && { older: undefined }),
  };
  const run = { id, data, error, undone: undefined };
  const plan = { run, from, rollback, isOwed: false, children: [], calls: [], channels: [] };
  const steps = new Map(Array.from(open, ({ op, is }) => [op, stepNameIn(is)]));
  const running = [...steps].flatMap(([Op, Name]): AgainOut[] =>
    Name === undefined ? [] : [{ ID: state.ID, Op, Kind: "step", Name, Status: "running", Keys: "new" }],
  );
  const [first] = point.removed;
  const named = from === endOp && old.gaps ? old.retried?.step : first?.op === from ? nameIn(first.is) : undefined;
  const hasUndone = whole.journal.slice(0, -1).some(({ op }) => op === marks.undo);
  return {
    ...plan,
    running,
    step: named ?? from,
    isEnding: done !== undefined || old.journal.some(({ op }) => op === marks.failed || op === cancelSelect),
    warnings: [
      compensatesNothing,
      ...(hasUndone && journal.length > 1 ? [keepsUndone] : []),
      ...parallelWarning(point),
    ],
  };
}

/** A step that was open when the run was cancelled has its entry behind the cancellation. If it is `from`, it moves before that. */
function withAbortedFirst(journal: readonly JournalEntry[], from: string): readonly JournalEntry[] {
  const cancelAt = journal.findIndex(({ op }) => op === cancelSelect);
  const at = journal.findIndex(({ op, is }) => op === from || nameIn(is) === from || op === marks.undo);
  const [cancellation, step] = [readAs(journal[cancelAt], "wait"), journal[at]];
  if (cancellation === undefined || step === undefined || at < cancelAt || !readAs(step, "step")) return journal;
  // A step that was aborted in its backoff has only the time of its end.
  const wasOpen = ["cancelled", "timeout"].includes(errorOf(step)?.code ?? "") || beganMs(step) < cancellation.firedAt;
  return wasOpen ? journal.toSpliced(at, 1).toSpliced(cancelAt, 0, step) : journal;
}

function beganMs({ tries, t }: JournalEntry): number {
  return tries?.[0]?.t ?? t ?? Infinity;
}

/** The journal has the steps in the order of their ends, and a reset drops all behind its point. */
function parallelWarning({ removed: [first, ...later] }: Rollback): string[] {
  const endMs = (first?.t ?? -Infinity) + (first?.ms ?? 0);
  const step = later.find((entry) => readAs(entry, "step")?.result && beganMs(entry) < endMs);
  if (step === undefined) return [];
  return [
    `Steps of other items or branches that have ended later run again too, such as ${stepNameIn(step.is)} (${step.op}).`,
  ];
}

function toStart(data: RunningData): Rollback | undefined {
  const last = rollBack(data, error, endOp);
  return last && { ...last, journal: [], loops: {}, at: 0, removed: [...last.journal, ...last.removed] };
}

function objectionTo(
  { state, ownId, done, run }: Seen,
  { task, journal, gaps, retried }: RunningData,
): string | undefined {
  if (task) return "it is a task of an activity. Retry or settle it, or reset its caller";
  if (isMessage(ownId) || journal.some((entry) => names(entry, inboxChannel(ownId)))) return "it is part of an object";
  const owed = done && owedBy(done);
  if (done ? owed && !owed.isFinal : (retried?.isOwed ?? journal.some(isOwedMark)))
    return "one of its compensations has failed, so its work is not undone. Retry or settle that first";
  // Only the code knows which of the entries behind the gaps stay.
  const isUnclear = gaps !== undefined && gaps.at < (run?.journal?.length ?? state.JournalLength ?? 0);
  return isUnclear ? "no worker has continued it since its last retry" : undefined;
}

/** The signal or the request that the run `id` has read with this entry, as a value that it has still to get. */
export function signalIn(entry: JournalEntry, id: string): ResultOut | undefined {
  const [wait, operation] = [readAs(entry, "wait"), parseLabel(entry.is)];
  const fired = wait && operation?.kind === "select" ? operation.cases[wait.case] : undefined;
  if (wait?.data === undefined || wait.isClosed || wait.refusal || fired?.Op !== caseOps.recv) return undefined;
  const Chan = String(fired.Chan);
  const result = { Select: entry.op, Case: wait.case, Op: caseOps.recv, Chan, Data: wait.data, Ok: true };
  return isInboxOf(id, Chan) ? { ...result, At: wait.firedAt, Index: 0 } : undefined;
}

/** The values that have left their channels for the run, and that its code has not got. */
export function unreadValues({ state, space }: Seen, { received = [], journal, loops = {} }: RunningData): ResultOut[] {
  // While a worker holds the run, the state still has the results that the code has got.
  const recorded = new Set(journal.map(({ op }) => op));
  const isOfPastIteration = (op: string) =>
    Array.from(op.matchAll(/@(\d+)/g)).some(({ 1: n, index }) => loops[op.slice(0, index)]?.n !== Number(n));
  const isKept = ({ Select, Index }: ResultOut) => received.some((one) => one.Select === Select && one.Index === Index);
  const fresh = state.Results.filter(
    (one) => !recorded.has(one.Select) && !isOfPastIteration(one.Select) && !isKept(one),
  );
  const local = fresh.map((result) => ({ ...result, Chan: String(result.Chan).slice(space.length) }));
  return [...received, ...local].filter(({ Op, Ok }) => Op === caseOps.recv && Ok);
}
