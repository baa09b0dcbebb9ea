/**
 * A bug that passes through `finally` or `catch` pauses its run only after their steps. Corrected code does not ask for
 * those steps there, so they must leave the journal, as in a retry.
 *
 * A probe lets the corrected code throw at the first operation that differs in each branch. If the code then asks for
 * exactly the recorded operations, and ends with that very error, they may be the way out of the bug. They leave the
 * journal only if the record of the bug agrees: see bug-record.ts.
 *
 * If the `finally` is around a scope, a branch or a loop, nothing differs in the branch of the bug: its record only ends.
 * So a second probe throws where a branch asks for more than it has, while the code around it has gone on. The `finally`
 * then executes again behind that new work. If the corrected code has no new work before it, its entries stay. Unless a
 * retry only compensates, this probe serves only a run that would otherwise continue with the old result of its `finally`.
 *
 * The corrected `try` may begin with a namesake of the first step of its `catch`, so that nothing differs there. So another
 * probe throws at the recorded start of the way out. If that operation is the `finally` itself, the code does not ask for
 * it a second time, and its entry stays.
 *
 * If the run has failed or was cancelled meanwhile, its journal must stay whole. So each of its replays throws in the same
 * way: see hidden-bug.ts.
 */
import { packRetries, unpackRetries } from "../../runs/format/failed-steps.js";
import { readAs } from "../../runs/format/format.js";
import { withOwners } from "../../runs/format/key-owners.js";
import { cancelSelect } from "../../protocol/frozen/names.js";
import { labelOf, nameIn, type Operation } from "../../runs/format/operation.js";
import { marks, type JournalEntry, type RunningData, type WrittenError } from "../../runs/format/run.js";
import { receivedByLoops } from "../../runs/rules/rewind/values.js";
import { SlctError } from "../values/errors.js";
import { branchKinds } from "./bug-conflicts.js";
import { firstWorkAfterBug, isWithin, prefixOf } from "./bug-record.js";
import { withDropped } from "./complete-retry.js";
import { inFailedIteration } from "./broken-loops.js";
import { wasNeverAsked } from "./hidden-bug.js";
import type { Named } from "./open.js";
import { withGiven } from "./refusals.js";
import { brokenBy, followersOf, type Origin, type Probe, type Run, type Throw } from "./run.js";
import { lastOp, type Scope } from "./scope.js";
import { withProbedWays } from "./since.js";

/**
 * Whether the run may have such steps, so that a probe is worth its replay. Call it when the code has had its journal
 * and the results of the delivery.
 */
export function mayHaveWayOut(run: Run): boolean {
  const { threw, journal, ended = [] } = run.origin.data;
  if (!threw) return false;
  const isUnasked = ended.some(({ op, is }) => run.open.get(op)?.is !== is);
  const hasLoopBug = journal.some((entry) => readAs(entry, "loop")?.error?.bug);
  return brokenBy(run)?.code === "journal_mismatch" || isUnasked || hasLoopBug || mayHaveNamesake(run.origin);
}

/** Whether corrected code may get the result of a step of the way out. A retry that only compensates begins no work. */
export function mayHaveNamesake(origin: Pick<Origin, "data" | "registered">): boolean {
  return !origin.data.retried?.isOwed && firstWorkAfterBug(origin).length > 0;
}

/** Whether a replay that repeats a hidden bug has asked for all that the run did before its compensations. */
export function fitsWithBug(run: Run): boolean {
  const { journal } = run.origin.data;
  const endAt = journal.findIndex(({ op }) => op === marks.undo);
  const hasSkipped = journal.slice(0, endAt).some(({ op }) => run.probe?.unasked.has(op));
  return brokenBy(run) === undefined && !hasSkipped && hasPassedAll(run);
}

function hasPassedAll(run: Run): boolean {
  return [...run.code.thrown.values()].every(({ isPassed }) => isPassed);
}

/** Code that catches each error and asks again would never end its turn. */
const throwsMax = 100;

/**
 * Whether the code gets an error instead of this operation. The next operation then gets the name of this one.
 * @param recorded the label of what the run has there, if that differs
 */
export function throwsInstead(
  run: Run,
  scope: Scope,
  named: Named,
  { kind, recorded, site }: { readonly kind: Operation["kind"] } & Pick<Throw, "recorded" | "site">,
): boolean {
  const { op, is } = named;
  const { findsWayOut, repeatsBug } = run.origin;
  const isBeforeEnd = run.isReplay && run.phase.is !== "compensating";
  if (!findsWayOut && !(repeatsBug && isBeforeEnd)) return false;
  const isBranch = branchKinds.includes(kind);
  const thrown = run.code.thrown.get(op);
  const isBehindEnd = findsWayOut === "around" && !hasRecord(run, op) && hasGoneOn(run, scope.parent);
  if ((isBehindEnd || wasNeverAsked(run, named, recorded !== undefined)) && thrown?.isPassed !== false) {
    const count = (thrown?.count ?? 0) + 1;
    if (count > throwsMax) return false;
    // The run has nothing there that the code would have to ask for next.
    run.code.thrown.set(op, { recorded, turn: run.code.given?.op, isPassed: true, count });
  } else if (thrown) {
    // In a later turn, a plain function next to the `try` may ask for the recorded operation, and not the `finally`.
    const isInTime = !findsWayOut || thrown.turn === run.code.given?.op;
    thrown.isPassed ||= isInTime && (thrown.recorded === undefined ? isBranch : thrown.recorded === is);
    thrown.isNextItem = thrown.isPassed && site !== undefined && site === thrown.site;
    if (thrown.isPassed || thrown.count === throwsMax) return false;
    thrown.count += 1;
  } else {
    const hidesBranch = !isBranch && !run.journal.get(op) && hasEntriesBelow(run, op);
    // A loop would continue with the carry of its namesake, so no step in it can tell the two apart in time.
    const mayBeNamesake = findsWayOut === "recorded" && (!isBranch || kind === "loop");
    const isStart = mayBeNamesake && run.origin.data.wayOutStarts?.includes(op) === true;
    const differs = recorded !== undefined || hidesBranch;
    if (!(differs || isStart) || [...run.code.thrown.keys()].some((other) => isOnSameWay(op, other))) return false;
    run.code.thrown.set(op, {
      recorded: differs ? recorded : is,
      site,
      turn: run.code.given?.op,
      isPassed: false,
      count: 1,
    });
  }
  scope.count -= 1;
  return true;
}

/**
 * Notes that the code of a branch has returned a value. So it has caught the errors that were thrown in it, and the work
 * after them is no way out of a bug, even if another branch has one.
 */
export function noteReturn({ origin, code }: Run, { path }: Scope): void {
  if (!origin.findsWayOut) return;
  for (const [op, thrown] of code.thrown) if (op.startsWith(`${path}.`)) thrown.isPassed = false;
}

/** Whether one error can pass through the branches of both operations. Parallel branches may each have met the bug. */
function isOnSameWay(one: string, other: string): boolean {
  return one.startsWith(prefixOf(other)) || other.startsWith(prefixOf(one));
}

/** Whether the run has asked for this operation, or for one inside it. */
function hasRecord(run: Run, op: string): boolean {
  return recordedOps(run).some((other) => isWithin(other, op));
}

function recordedOps({ origin: { data, registered } }: Run): string[] {
  const steps = [...data.journal, ...(data.ended ?? []), ...(data.begun ?? [])].map((one) => one.op);
  const open = [...registered.keys(), ...unpackRetries(data).keys(), ...Object.keys(data.loops ?? {})];
  return [...steps, ...open];
}

/**
 * Whether the way out has begun with the next operation of this scope, or of one around it. A retry that only compensates
 * may lack the record of its bug, so any recorded operation counts there. The items of a map run side by side.
 */
function hasGoneOn(run: Run, scope: Scope | undefined): boolean {
  if (scope === undefined) return false;
  const next = lastOp({ ...scope, count: scope.count + 1 });
  const { retried, wayOutStarts = [] } = run.origin.data;
  const mayBeStart = retried?.isOwed === true || wayOutStarts.includes(next);
  return (!scope.isMap && mayBeStart && hasRecord(run, next)) || hasGoneOn(run, scope.parent);
}

function hasEntriesBelow(run: Run, op: string): boolean {
  return (
    !run.selects.registered.has(op) &&
    [...run.journal.entries, ...run.durable.ended.values()].some((entry) => entry.op.startsWith(`${op}.`))
  );
}

export interface WayOut {
  /** The probe that has found it. */
  readonly run: Run;
  /** The data of the run, with all its operations. */
  readonly data: RunningData;
  /** The operations that must leave the journal. */
  readonly ops: ReadonlySet<string>;
  /**
   * The other operations of the turns in which the code has thrown, and their followers. Such an operation may belong to
   * a `finally`, or to a parallel branch. It stays if the corrected code asks for it too.
   */
  readonly doubtful: readonly string[];
  /** The code has replaced the error with one that has only its text. The record has the time of that later error. */
  readonly isReplaced?: boolean | undefined;
  /** The run goes back into this loop, whose own body has thrown the bug. */
  readonly loop?: string | undefined;
  /** The run only goes back into a loop. The way out begins in that iteration, so the next probe must find it. */
  readonly isUnfinished?: boolean | undefined;
}

/** The error that has ended a probe. */
export interface ProbeError {
  /** It is the error of {@link throwsInstead}, or tells of that one. */
  readonly isOwn: boolean;
  /** See `isReplaced` of {@link WayOut}. */
  readonly isReplaced?: boolean;
  /** The operations whose errors the code has thrown. */
  readonly causes: readonly string[];
}

/** The stored data with all that a probe has got. */
function dataAfter(run: Run): RunningData {
  const { data: stored, added } = withGiven(run, run.stored.data);
  return {
    ...withProbedWays(run, stored),
    journal: [...stored.journal, ...added],
    partial: { selects: [] },
    turn: stored.turn + 1,
  };
}

/** Whether a probe has left out recorded work behind its error. The code has then thrown later than the bug. */
function hasLeftOutWork(run: Run): boolean {
  const prefixes = new Set([...run.code.thrown.keys()].map(prefixOf));
  const isLeftOut = (op: string) => prefixes.has(prefixOf(op)) && !run.probe?.asked.has(op) && hasRecord(run, op);
  return run.origin.data.wayOut?.some(isLeftOut) === true;
}

/**
 * Finds a way out by its record alone, for a retry that only compensates. If the bug was at the end of its `try`, no
 * probe can lead the corrected code into the `catch`. Such a retry repeats no work, but it must not lose a `p.defer`.
 * @param run a probe without a thrown error
 */
export function recordedWayOutOf(run: Run): WayOut | undefined {
  const { wayOut = [], wayOutStarts = [], wayOutDefers } = run.origin.data;
  if (wayOutDefers || run.origin.repeatsBug) return undefined;
  const broken = brokenBy(run);
  const misfits = broken?.code === "journal_mismatch" ? [broken.details["Op"] as string] : [];
  misfits.push(...skippedOps(run));
  const prefixes = new Set(wayOutStarts.map(prefixOf));
  const first = wayOut.find((op) => prefixes.has(prefixOf(op)) && misfits.some((one) => isWithin(one, op)));
  if (first === undefined) return undefined;
  const rest = wayOut.slice(wayOut.indexOf(first)).filter((op) => prefixOf(op) === prefixOf(first));
  const ops = new Set([...rest, ...recordedOps(run).filter((op) => rest.some((outer) => isWithin(op, outer)))]);
  return { run, data: dataAfter(run), ops, doubtful: [] };
}

/**
 * Finds the operations that a bug has executed on its way out.
 * @param run a probe whose code has thrown
 * @returns undefined if the run has taken no way out
 */
export function wayOutOf(run: Run, error: ProbeError): WayOut | undefined {
  const { turns } = run.probe as Probe;
  const { thrown } = run.code;
  const data = dataAfter(run);
  if (run.origin.findsWayOut === "recorded" && (thrown.size === 0 || hasLeftOutWork(run))) return undefined;
  if (run.code.unreplayed && run.code.unreplayed.op !== cancelSelect) return undefined;
  if (thrown.size > 0) {
    const asked = [...turns.keys()];
    const askedWith = (at: string) => asked.slice(asked.indexOf(at)).filter((op) => turns.get(op) === turns.get(at));
    const ops = followersOf(turns, [...thrown.keys()]);
    const doubtful = [...followersOf(turns, [...thrown.keys()].flatMap(askedWith))].filter((op) => !ops.has(op));
    return hasPassedAll(run) && error.isOwn ? { run, data, ops, doubtful, isReplaced: error.isReplaced } : undefined;
  }
  // A loop has stored the bug as its end. The run goes back into the iteration that has thrown it.
  const causes = error.causes.flatMap((op) => withInnerLoops(run.journal.get(op), op));
  const isBroken = (entry: JournalEntry) => causes.includes(entry.op) && readAs(entry, "loop")?.error?.bug;
  const loop = data.journal.find(isBroken);
  const entered = loop && inFailedIteration(data, loop);
  if (loop === undefined || entered === undefined) return undefined;
  // If the bug has come from an inner loop, the next probe needs the whole way out to reach its end.
  const isUnfinished = readAs(loop, "loop")?.failedIteration?.journal.some(isBroken);
  const first = isUnfinished ? [] : [...turns.keys()].filter((op) => turns.get(op) === loop.op);
  const way = { run, data: entered, ops: followersOf(turns, first), doubtful: [] };
  return isUnfinished ? { ...way, isUnfinished } : { ...way, loop: loop.op };
}

/**
 * The way that only goes back into the loop, if the corrected code does not fit its iteration. The bug has then passed
 * a `finally` in the loop too, and the probe for that one needs the work around the loop to reach its end.
 * @param corrected the last probe of {@link withDecisions}
 */
export function onlyIntoLoop(way: WayOut, corrected: Run): WayOut | undefined {
  const broken = brokenBy(corrected);
  if (way.loop === undefined || broken?.code !== "journal_mismatch") return undefined;
  const isInLoop = isWithin(broken.details["Op"] as string, way.loop);
  return isInLoop ? { ...way, ops: new Set(), loop: undefined, isUnfinished: true } : undefined;
}

/**
 * The bug that ends the loop again before any new work, as in a resume before the correction. The run must keep its way
 * out then, or it would execute that work a second time. A repair takes the way out again on purpose.
 * @param corrected the last probe of {@link withDecisions}
 */
export function repeatedBugOf({ loop, data }: WayOut, corrected: Run): WrittenError | undefined {
  if (loop === undefined || data.gaps || data.retried?.isOwed) return undefined;
  const around = corrected.journal.entries.filter(({ op }) => isWithin(loop, op));
  return around.map((entry) => readAs(entry, "loop")?.error).find((error) => error?.bug);
}

/**
 * The data with which a replay enters the iteration of a loop that has stored a bug as its end.
 * @param run a probe that has thrown the errors of `causes`
 */
export function dataInBrokenLoop(run: Run, causes: readonly string[]): RunningData | undefined {
  const way = wayOutOf(run, { isOwn: false, causes });
  return way && withoutWayOut(way);
}

/** The operation, and the loops within it whose errors have ended it. */
function withInnerLoops(entry: JournalEntry | undefined, op: string): string[] {
  const { causes = [], journal = [] } = readAs(entry, "loop")?.failedIteration ?? {};
  const entryOf = (cause: string) => journal.find((one) => one.op === cause);
  return [op, ...causes.flatMap((cause) => withInnerLoops(entryOf(cause), cause))];
}

/** Whether the data lacks an operation that the run had. Otherwise the probe has thrown for nothing. */
export function dropsWork({ run, ops }: WayOut): boolean {
  return run.origin.findsWayOut === "in" || [...ops].some((op) => hasRecord(run, op));
}

/**
 * Checks that a way out has only work which the bug has caused.
 * @param corrected the last probe of {@link withDecisions}
 * @returns false if the run has no record of its bug. A retry that only compensates needs none, because its refunds
 *   have no other way
 * @throws SlctError `journal_mismatch` if the corrected code would repeat other work
 */
export function mayDrop(way: WayOut, corrected: Run): boolean {
  const { origin, code } = way.run;
  const { wayOut, retried } = origin.data;
  if (origin.findsWayOut === "around" && !retried?.isOwed && !liesAhead(way, corrected)) return false;
  const starts = [...code.thrown.keys()].filter((op) => hasRecord(way.run, op));
  if (wayOut === undefined && starts.length > 0 && !retried?.isOwed) return false;
  const early = starts.find((op) => wayOut?.includes(op) === false);
  if (early !== undefined && !way.isReplaced) {
    const why = "it came before the error that has paused the run, and the code now asks for something else before it";
    throw repeatError(way, early, `${why}. Correct only the bug`);
  }
  const moved = movedOperation(way, corrected);
  if (moved !== undefined) {
    const why = "a function next to the bug has asked for it, and the corrected code moves it to another position";
    throw repeatError(way, moved, `${why}. Start that function with p.go in new runs`);
  }
  if (!retried?.isOwed) refuseLostValues(way);
  const item = retried?.isOwed ? undefined : starts.find((op) => code.thrown.get(op)?.isNextItem);
  if (item === undefined) return true;
  const why = "the code has caught its bug, and has asked for it as the next item of a loop";
  throw repeatError(way, item, `${why}. Use p.map for such items in new runs`);
}

/** Whether all work of this way out has followed the bug, and the corrected code fits without having reached any of it. */
function liesAhead({ run, ops }: WayOut, corrected: Run): boolean {
  const { wayOut = [] } = run.origin.data;
  const isAhead = (op: string) => wayOut.some((outer) => isWithin(op, outer)) && !corrected.probe?.asked.has(op);
  return brokenBy(corrected) === undefined && [...ops].filter((op) => hasRecord(run, op)).every(isAhead);
}

/** A loop keeps only a few of the values that its finished iterations have received, so the others cannot return. */
function refuseLostValues({ run: { origin }, data, ops }: WayOut): void {
  const loops = [...receivedByLoops(data.journal), ...Object.entries(data.loops ?? {})];
  const [op] = loops.find(([loop, { lostValues = 0 }]) => ops.has(loop) && lostValues > 0) ?? [];
  if (op === undefined || data.gaps?.dropsSignals) return;
  const what = "a loop in a catch or finally has received signals or values after the bug, and has not kept them";
  const advice = `Reset the run to "${op}" with "dropSignals". The last ones may return, so see which it gets before you send the others again`;
  const message = `run ${origin.id}, operation ${op}: ${what}, so the corrected code cannot get them. ${advice}`;
  throw new SlctError("journal_mismatch", message, { details: { Op: op, Recorded: labelOf({ kind: "loop" }) } });
}

/**
 * A plain async function shares the numbers of its branch, so it may have got the position at which the bug was thrown.
 * The corrected code then asks for the same work at a later position, although its `try` has not ended.
 */
function movedOperation({ run, ops }: WayOut, corrected: Run): string | undefined {
  const before = run.probe as Probe;
  const now = corrected.probe as Probe;
  for (const start of run.code.thrown.keys()) {
    const isNear = (op: string, { turns }: Probe) =>
      op.startsWith(prefixOf(start)) && turns.get(op) === turns.get(start);
    const isNew = (op: string) => !isWithin(op, start) && !hasRecord(corrected, op);
    const added = [...now.asked].filter(([op]) => isNear(op, now) && isNew(op));
    const labels = new Set(added.flatMap(([, one]) => (branchKinds.includes(one.kind) ? [] : labelOf(one))));
    const isMoved = (op: string) => isNear(op, before) && labels.has(labelOf(before.asked.get(op) as Operation));
    const moved = [...ops].find((op) => isMoved(op) && hasRecord(run, op));
    if (moved !== undefined) return moved;
  }
  return undefined;
}

function repeatError({ run }: WayOut, at: string, why: string): SlctError {
  const asked = [...(run.probe as Probe).asked].map(([op, operation]) => ({ op, is: labelOf(operation) }));
  const inside = asked.filter(({ op }) => `${op}.`.startsWith(`${at}.`));
  const { op, is } = inside.find((one) => nameIn(one.is) !== undefined) ?? inside[0] ?? { op: at, is: "work" };
  const what = `the journal has "${is}", which a resume would execute again with a new idempotency key`;
  const message = `run ${run.origin.id}, operation ${op}: ${what}: ${why}, or reset the run to "${op}", which repeats it`;
  return new SlctError("journal_mismatch", message, { details: { Op: op, Recorded: is } });
}

/** Whether a probe has passed over an entry that must stay, so that a replay would not fit it. */
export function hasSkippedEntry(run: Run): boolean {
  return skippedOps(run).length > 0;
}

function skippedOps({ origin: { data }, probe }: Run): string[] {
  return data.journal.slice(0, data.gaps?.at).flatMap(({ op }) => (probe?.unasked.has(op) ? op : []));
}

/**
 * Whether the service still has a select that the corrected code does not fit. Its branch has not reached the end of its
 * `finally`, or has caught the error. So its work must stay until that wait has ended.
 * @param corrected the last probe of {@link withDecisions}
 */
export function isStillWaiting(corrected: Run): boolean {
  const broken = brokenBy(corrected);
  return broken?.code === "journal_mismatch" && corrected.origin.registered.has(broken.details["Op"] as string);
}

/**
 * Decides about the doubtful operations, or about the first of them that the corrected code does not fit.
 * @param corrected a probe without a thrown error, which has had the data {@link withoutWayOut}
 */
export function withDecisions(way: WayOut, corrected: Run): WayOut {
  const { asked, turns } = way.run.probe as Probe;
  const broken = brokenBy(corrected);
  const misfit = way.doubtful.find((op) => op === broken?.details["Op"]);
  if (misfit !== undefined) {
    const ops = followersOf(turns, [...way.ops, misfit]);
    return { ...way, ops, doubtful: way.doubtful.filter((op) => !ops.has(op)) };
  }
  const again = corrected.probe as Probe;
  const isLost = (op: string) => {
    const operation = again.asked.get(op);
    // Code that has broken for another reason may still ask for the operation, so finished work stays.
    if (operation === undefined) return broken === undefined;
    return again.unasked.has(op) || labelOf(operation) !== labelOf(asked.get(op) as Operation);
  };
  return { ...way, ops: followersOf(turns, [...way.ops, ...way.doubtful.filter(isLost)]), doubtful: [] };
}

export function withoutWayOut({ run, data, ops }: WayOut): RunningData {
  const { begun = [], ended = [] } = data;
  const loops = Object.entries(data.loops ?? {});
  const openLoops = loops.map(([op]) => ({ op, is: labelOf({ kind: "loop" }) }));
  const unfinished = [...begun, ...openLoops].map(({ op, is }) => ({ op, is, did: true as const }));
  const dropped = [...data.journal, ...ended, ...unfinished].filter(({ op }) => ops.has(op));
  const steps = {
    begun: begun.filter(({ op }) => !ops.has(op)),
    ended: ended.filter(({ op }) => !ops.has(op)),
    wayOut: data.wayOut?.filter((op) => !ops.has(op)),
    wayOutStarts: data.wayOutStarts?.filter((op) => !ops.has(op)),
    moreRetries: undefined,
    ...packRetries(new Map([...unpackRetries(data)].filter(([op]) => !ops.has(op)))),
  };
  const journal = data.journal.filter(({ op }) => !ops.has(op));
  const gaps = data.gaps && {
    ...data.gaps,
    at: data.journal.slice(0, data.gaps.at).filter(({ op }) => !ops.has(op)).length,
  };
  // A retry that only compensates takes the same way out again, so its work keeps the keys.
  const isAfterBug = data.retried?.isOwed ? undefined : true;
  const frames = loops.flatMap(([op, one]) => (ops.has(op) ? one : []));
  return {
    ...withAbortedOwners(withDropped(run, data, dropped, { isAfterBug, loops: frames })),
    loops: Object.fromEntries(loops.filter(([op]) => !ops.has(op))),
    ...(gaps && { gaps }),
    ...steps,
    journal,
  };
}

/**
 * The bug of one item can abort the `finally` of another, which then has no entry. A step with another name at that
 * position must not get its idempotency key. The same step keeps it, because it may have come before the bug.
 */
function withAbortedOwners(data: RunningData): RunningData {
  const aborted = (data.aborted ?? []).map(({ op, is }) => ({ op, is, did: true as const }));
  return { ...data, keyOwners: withOwners(data.keyOwners, aborted, () => false) ?? data.keyOwners };
}
