/**
 * What happens to a child whose start stays in the journal, and whose result the code has still to get.
 *
 * Such a child is never replaced once it has done something. A client applies this to the children that the journal shows as
 * awaited. A worker applies it to the cancelled ones, because only the code knows which of those it still waits for.
 */
import { caseOps } from "../../../protocol/case-ops.js";
import { closedChannelOf, errorOf, readAs } from "../../format/format.js";
import { cancelSelect, resultChannel, resultOwner } from "../../../protocol/frozen/names.js";
import { isMessage, typeOf } from "../../../protocol/names.js";
import { namesChannel, parseLabel } from "../../format/operation.js";
import { owedBy, planCompensation, retriedRun } from "../../format/owed.js";
import {
  startSelect,
  taskOf,
  type DoneData,
  type JournalEntry,
  type RunningData,
  type StoredData,
} from "../../format/run.js";
import type { Received } from "../../format/run.js";
import type { RunView } from "../../views/summary.js";
import { exchangeIn, hasOwnId, receivedByLoops, withFailedIterations } from "./values.js";

export interface Child {
  /** Without its namespace. */
  readonly id: string;
  /** The operation that has started it. Undefined if the run only awaits it. */
  readonly op: string | undefined;
  /** The code has given it its key, so the next start may have the same ID. */
  readonly isNamed: boolean;
  readonly isTask: boolean;
  /** Its caller has taken a place at a limit, which it may have to take again first. */
  readonly mayLackPlace?: boolean;
}

/** The children that these entries have started. @param seed that of their parent */
export function childrenIn(seed: string, entries: readonly JournalEntry[]): Child[] {
  return withFailedIterations(entries).flatMap((entry) => {
    const { op, child: id, activity } = entry;
    if (id === undefined) return [];
    return { id, op, isNamed: hasOwnId(seed, entry), isTask: activity !== undefined };
  });
}

/** As {@link childrenIn}, without those that have given a result in these entries. */
export function unfinishedIn(seed: string, entries: readonly JournalEntry[]): Child[] {
  const results = withFailedIterations(entries).filter((entry) => !errorOf(entry));
  const finished = new Set(results.map((entry) => resultOwner(closedChannelOf(entry))));
  const starts = withFailedIterations(entries).filter(({ child }) => child !== undefined && !finished.has(child));
  return childrenIn(seed, starts);
}

/** The `childTypes` of a loop after an iteration with these entries. @param loops its frame, and those of the loops within it */
export function childTypesIn(
  seed: string,
  entries: readonly JournalEntry[],
  loops: readonly Received[],
): Pick<Received, "childTypes"> {
  const ended = receivedByLoops(withFailedIterations(entries)).map(([, loop]) => loop);
  const noted = [...loops, ...ended].flatMap(({ childTypes = [] }) => childTypes);
  const types = new Set([...noted, ...unfinishedIn(seed, entries).map(({ id }) => typeOf(id))]);
  return types.size > 0 ? { childTypes: [...types] } : {};
}

/** Whether one of these entries has ended a wait for the result of this run, in whatever way. */
export function isAwaitedIn(entries: readonly Pick<JournalEntry, "is">[], id: string): boolean {
  const chan = resultChannel(id);
  return entries.some(({ is }) => {
    const operation = is.includes(chan) ? parseLabel(is) : undefined;
    return operation !== undefined && namesChannel(operation, chan);
  });
}

/** Whether the code has got a place at a limit in these entries. */
export function hasTakeIn(entries: readonly JournalEntry[]): boolean {
  return entries.some((entry) => {
    const wait = readAs(entry, "wait");
    if (wait === undefined) return false;
    const operation = parseLabel(entry.is);
    return operation?.kind === "select" && operation.cases[wait.case]?.Op === caseOps.take;
  });
}

export type Fate =
  /** It is open or has completed, so the code gets its result. */
  | { readonly is: "stays" }
  /** It was interrupted, and may still compensate. Its fate is known at its end. */
  | { readonly is: "ending" }
  /** It is retried under its own ID, with its journal. */
  | { readonly is: "continues" }
  /** It has finished nothing, so the code starts it again with the same idempotency keys. */
  | { readonly is: "again" }
  /** `why` completes "It cannot continue, because …". */
  | { readonly is: "refused"; readonly why: string };

/** @param data the child with its journal, if it has ended with an error and has kept that */
export function fateOf(child: Child, view: RunView, data: RunningData | undefined): Fate {
  const { done, ownId } = view;
  if (done === undefined) return fateOfOpen(view);
  if (!("error" in done.result)) return { is: "stays" };
  // A task that continues begins at once. The code starts a new one only when it has its places again.
  if (child.mayLackPlace && view.run?.task && !hasOwnPast(view.run)) return { is: "again" };
  if (done.failed && retriedRun(done)) return { is: "continues" };
  // The run does not decide about another one that it has not started.
  if (child.op === undefined) return { is: "again" };
  if (owes(done, data)) return retriedRun(done) ? { is: "continues" } : refused("its compensation has failed");
  if (isMessage(ownId)) return { is: isWithObject(view, data) ? "continues" : "again" };
  if (child.isTask || data?.task) return { is: data && !done.failed && hasOwnPast(data) ? "continues" : "again" };
  if (data === undefined) return refused("it has kept no journal");
  if (done.failed) return refused("it undoes its work in its own way, as a flow does");
  return { is: data.journal.some(({ op }) => op === startSelect) ? "continues" : "again" };
}

/**
 * A task compensates nothing, and may have no worker that ends it. So its caller waits only for one that no new task can replace,
 * and for a step with one attempt, which must not run twice at once.
 */
function fateOfOpen(view: RunView): Fate {
  const { run, status } = view;
  if (!isInterrupted(view)) return { is: "stays" };
  if (!run?.task) return { is: "ending" };
  const isInOnlyAttempt = status === "running" && taskOf(run)?.retry?.attempts === 1;
  return { is: isInOnlyAttempt || hasOwnPast(run) ? "ending" : "again" };
}

/** Of a child that no longer exists. @param error what its caller has got, if it has */
export function fateOfDeleted({ id, op, isTask }: Child, error: { readonly code?: string } | undefined): Fate {
  const isUnsure = ["cancelled", "timeout", "terminated", "gone"].includes(error?.code ?? "");
  const hasHandlerFailed = isMessage(id) && error && !isUnsure;
  if (isTask || op === undefined || hasHandlerFailed) return { is: "again" };
  return refused("it has been deleted, so nobody knows what it has done");
}

function refused(why: string): Fate {
  return { is: "refused", why };
}

/**
 * Whether the ID of a child has been started again by somebody else.
 * @param beforeMs a time of the log at which the child existed
 */
export function isLaterRun({ state, run }: RunView, parent: string, beforeMs: number): boolean {
  return state.CreatedAt > beforeMs && run?.parent !== parent;
}

export const laterRun = refused("it is gone, and a later run has its ID. Delete that run first");

/** A fork has the starts of the children of its original, and must not let those continue. */
export function fateInFork(child: Child, { run }: RunView, parent: string, fate: Fate): Fate {
  const isForeign = child.op !== undefined && !child.isNamed && (run?.parent ?? parent) !== parent;
  return isForeign && fate.is === "continues" ? refused(`it belongs to ${run?.parent}`) : fate;
}

/** The run is open, but it was cancelled, its time is over, or it only finishes its compensations. */
export function isInterrupted({ state, run }: RunView): boolean {
  const listens = state.Selects.some(({ ID, Result }) => ID === cancelSelect && Result === undefined);
  return !listens || run?.retried?.isOwed === true;
}

/** Whether another start with the ID of this run gets its result, so that its work does not happen again. */
export function isFoundAgain(view: RunView): boolean {
  return view.status === "completed" || (view.done === undefined && !isInterrupted(view));
}

/** A run that a worker up to 0.3 has ended shows that only in its journal. */
export function owes(done: DoneData, data: RunningData | undefined): boolean {
  return (owedBy(done) ?? (data && planCompensation(data, done))) !== undefined;
}

/** The object has taken the message, which was interrupted before it got the outcome of the handler. */
export function isWithObject({ done }: RunView, data: RunningData | undefined): boolean {
  const journal = data?.journal ?? [];
  const exchanges = [...journal.flatMap((entry) => exchangeIn(entry) ?? []), ...(done?.unread ?? [])];
  const hasOutcome = journal.some((entry) => errorOf(entry) !== undefined);
  return !hasOutcome && exchanges.some(({ Op }) => Op === caseOps.send);
}

/** A new task would lack the keys of this one, the token that it has handed out, its settled step, or the record that its only attempt has begun. */
function hasOwnPast({ retried, journal = [], ended = [], aborted = [] }: StoredData): boolean {
  const isPending = journal.some((entry) => readAs(entry, "step")?.result);
  // An earlier retry may have removed the step that has handed out the token.
  return retried !== undefined || isPending || ended.length > 0 || aborted.some(({ once }) => once);
}
