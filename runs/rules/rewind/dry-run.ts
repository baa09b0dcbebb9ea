/** Tells a person which work a rewind repeats, and whether that work keeps its idempotency keys. */
import { hasUnknownEpoch } from "../../../migrations/runs/unknown.js";
import { caseOps } from "../../../protocol/case-ops.js";
import { closedChannelOf, errorOf, isInternalStep, readAs } from "../../format/format.js";
import { present } from "../../../protocol/frozen/present.js";
import { isMessage, isPrivateTo, isPromiseOf } from "../../../protocol/names.js";
import { nameIn, stepNameIn } from "../../format/operation.js";
import { recordsOf, type Draft } from "../../views/records.js";
import type { RunView } from "../../views/summary.js";
import { marks, type JournalEntry } from "../../format/run.js";
import type { AgainOut } from "../../../protocol/runs.js";
import { lateChildrenOf, type Child, type LateChild } from "./children.js";
import { abortedAgain, droppedLoops, openSteps } from "./dropped-work.js";
import { beganMs, interruptedAtOf, wasOpenAt, type Rewind } from "./rewind.js";
import { exchangeIn, withFailedIterations } from "./values.js";

/** What the dry run needs to know of the children, by their IDs with the namespace. */
export interface ChildNotes {
  /** The children that were cancelled with the failure, or have failed, and that continue or start again. */
  readonly resumed: ReadonlyMap<string, Pick<AgainOut, "Status" | "Keys">>;
  /** The children of the dropped part that stay, because the code has given them their IDs. */
  readonly named: ReadonlySet<string>;
  /** See {@link keysOfLateChildren}. */
  readonly late?: ReadonlyMap<string, AgainOut["Keys"]> | undefined;
}

/**
 * Lists the work that executes again. The work in `maybe` executes again only if the code did it because of the
 * failure, or if the code now gives a child another ID.
 */
export function againOf(plan: Rewind, { resumed, named, late }: ChildNotes): Record<"again" | "maybe", AgainOut[]> {
  const { removed, journal } = plan;
  const dropped = rowsOf(plan, removed);
  const awaited = new Set(dropped.map(({ Child }) => Child));
  const starts = rowsOf(
    plan,
    journal.filter(({ child }) => child !== undefined),
  );
  const cancelled = starts.flatMap((start): AgainOut[] => {
    const child = awaited.has(start.Child) ? undefined : resumed.get(start.Child ?? "");
    return child ? [{ ...start, Kind: "call", Status: child.Status }] : [];
  });
  const stays = ({ Kind, Child = "" }: AgainOut) => Kind === "spawn" && named.has(Child);
  const withKeys = (row: AgainOut): AgainOut => {
    const child = row.Kind === "call" ? resumed.get(row.Child ?? "") : undefined;
    return child ? { ...row, Keys: child.Keys } : row;
  };
  const followed = rowsOf(plan, afterFailure(plan)).filter(
    ({ Kind, Child = "" }) => Kind !== "call" && !resumed.has(Child),
  );
  const unsure = stepsAfterInterruption(plan);
  const isUnsure = ({ Op }: AgainOut) => unsure.has(Op);
  const certain = dropped.filter((row) => !stays(row) && !isUnsure(row));
  const possible = [...followed, ...dropped.filter((row) => stays(row) || isUnsure(row))];
  const lateStarts = startsAfterInterruption(plan);
  // A message or a signal that is sent again is another one, and the steps that handle it get other keys.
  const isSentAgain = ({ Kind, Child }: AgainOut) => Child !== undefined && (Kind === "message" || isMessage(Child));
  const mayGetNewKeys = (row: AgainOut) => isUnsure(row) || lateStarts.has(row.Op) || isSentAgain(row);
  const rows = [...certain, ...cancelled, ...unrecordedRows(plan)].map(withKeys);
  const isLate = ({ Child = "" }: AgainOut) => late?.has(Child) === true;
  const maybe = [...possible, ...rows.filter(isLate)];
  return {
    again: rows.filter((row) => !isLate(row)),
    maybe: maybe.map((row) =>
      mayGetNewKeys(row) || late?.get(row.Child ?? "") === "new" ? { ...row, Keys: "new" } : row,
    ),
  };
}

/**
 * The keys with which the code may do the work of each of the {@link lateChildrenOf} again, if the worker drops its start.
 * @returns the keys by the IDs of the children, with their namespace
 */
export function keysOfLateChildren(plan: Rewind, late: readonly LateChild[]): Map<string, AgainOut["Keys"]> {
  const keysFor = keysOfSuccessor(plan, late);
  return new Map(lateChildrenOf(plan).map((child) => [plan.view.space + child.id, keysFor(child)]));
}

/** @returns a function that tells the keys for any child that began after the failure */
export function keysOfSuccessor(plan: Rewind, late: readonly LateChild[]): (child: Child) => AgainOut["Keys"] {
  const moved = startsAfterInterruption(plan);
  const known = new Map(late.map((child) => [child.id, child]));
  return ({ id, op = "" }) => {
    const { keys, keySeed } = known.get(id) ?? {};
    return keys === "new" || (moved.has(op) && keySeed === undefined) ? "new" : keysOf(plan);
  };
}

/** The steps and loops that another run has finished, and the activities that it has started. */
export function finishedWork(view: RunView, journal: readonly JournalEntry[], Keys: AgainOut["Keys"]): AgainOut[] {
  const isWork = (entry: JournalEntry) => entry.activity !== undefined || readAs(entry, "step", "loop") !== undefined;
  const records = journal.filter(isWork).flatMap((entry) => recordsOf(entry, view, isInternalStep));
  const finished = records.filter(({ Kind, Status }) => Status === "completed" && repeatedKinds.includes(Kind));
  return finished.map(({ Op, Kind, Name, Status, Child }) => {
    return { ID: view.state.ID, Op, Kind, ...present({ Name }), Status, ...present({ Child }), Keys };
  });
}

const repeatedKinds: readonly Draft["Kind"][] = ["step", "spawn", "loop"];

/** The entries that stay for now, and that the worker drops if they have followed from the failure. */
function afterFailure({ removed, journal, at, way, startsOver }: Rewind): JournalEntry[] {
  // Work that began before the first failure ended cannot have followed from that failure.
  const { t = -Infinity, ms = 0 } = removed[0] ?? {};
  // Before a step that the user has named, only an interruption is removed, and all entries after it may depend on it.
  const sinceMs = way === "repeat" && !startsOver ? -Infinity : t + ms;
  return journal.slice(at).filter((entry) => (entry.t ?? Infinity) >= sinceMs);
}

/**
 * The steps that began after the timeout or the cancellation which a retry removes. Without that interruption, the code
 * may reach such a step at another operation, and its key depends on the operation.
 */
function stepsAfterInterruption(plan: Rewind): ReadonlySet<string> {
  return afterInterruption(plan, (entry) => readAs(entry, "step") !== undefined);
}

/** The same holds for the keys of a child. */
function startsAfterInterruption(plan: Rewind): ReadonlySet<string> {
  return afterInterruption(plan, ({ child }) => child !== undefined);
}

/** The operations of the wanted entries that began after the interruption which the rewind removes. */
export function afterInterruption(plan: Rewind, isWanted: (entry: JournalEntry) => boolean): ReadonlySet<string> {
  const { removed, journal, at } = plan;
  const firedAt = interruptedAtOf(plan);
  if (firedAt === undefined) return new Set();
  const entries = [...removed, ...journal.slice(at)].filter(isWanted);
  const later = entries.filter((entry) => !wasOpenAt(entry, firedAt));
  return new Set(later.map(({ op }) => op));
}

function keysOf({ way }: Rewind): AgainOut["Keys"] {
  return way === "repeat" ? "new" : "same";
}

/** A worker and the caller of a repair have different clocks. */
const clockMarginMs = 1000;

/** A reset or a fork may have kept a failed step from before its point. That step executes again with a key of the new epoch. */
function isOfEarlierEpoch({ data: { retried } }: Rewind, entry: JournalEntry): boolean {
  if (!retried?.keys || !readAs(entry, "step") || entry.epoch === retried.keys) return false;
  // If the entry does not tell, its step belongs to an earlier epoch if it began before the last repair.
  return !hasUnknownEpoch(entry) || (entry.t ?? Infinity) + clockMarginMs < retried.at;
}

function rowsOf(plan: Rewind, entries: readonly JournalEntry[]): AgainOut[] {
  const { view, journal } = plan;
  const spawns = journal.flatMap((entry) => (entry.child === undefined ? [] : recordsOf(entry, view)));
  const starts = new Map(spawns.map((record) => [record.Child, record]));
  // A step that the timeline hides runs again like any other.
  const records = entries.flatMap((entry) => recordsOf(entry, view, isInternalStep));
  const started = new Set(records.flatMap(({ Kind, Child }) => (Kind === "spawn" && Child) || []));
  const sends = new Set(
    withFailedIterations(entries).flatMap((entry) => (sendsOut(view.ownId, entry) ? entry.op : [])),
  );
  const isRepeated = ({ Op, Kind, Status, Child = "" }: Draft) => {
    if (Kind === "call") return Status !== "completed" && !started.has(Child);
    return repeatedKinds.includes(Kind) || sends.has(Op);
  };
  const failed = entries.filter((entry) => isOfEarlierEpoch(plan, entry));
  const aborted = (plan.data.aborted ?? []).filter(({ hasOldKey }) => hasOldKey);
  const earlier = new Set([...failed, ...aborted].map(({ op }) => op));
  return records.filter(isRepeated).map(({ Kind, Status, Child, ...own }) => {
    // As in the timeline, a call has the operation and the name of its start.
    const { Op, Name } = (Kind === "call" && starts.get(Child)) || own;
    const names = { ID: view.state.ID, Op, Kind, ...(Name !== undefined && { Name }) };
    return { ...names, Status, ...(Child && { Child }), Keys: earlier.has(Op) ? "new" : keysOf(plan) };
  });
}

function sendsOut(id: string, entry: JournalEntry): boolean {
  const exchange = exchangeIn(entry);
  return exchange?.Op === caseOps.send && !isPrivateTo(id, String(exchange.Chan));
}

function unrecordedRows(plan: Rewind): AgainOut[] {
  const { view, removed, unkept } = plan;
  const row = (Op: string, Status: AgainOut["Status"], what: Pick<AgainOut, "Kind" | "Name">): AgainOut => {
    return { ID: view.state.ID, Op, ...what, Status, Keys: keysOf(plan) };
  };
  const step = (Name: string | undefined) => ({ Kind: "step", ...(Name !== undefined && { Name }) }) as const;
  const recorded = new Set([...withFailedIterations(removed), ...plan.open].map(({ op }) => op));
  const aborted = abortedAgain(plan).filter(({ op }) => !recorded.has(op));
  const loops = [...droppedLoops(plan)].filter(([, { n }]) => n > 0);
  return [
    ...loops.map(([op]) => row(op, op in (plan.data.loops ?? {}) ? "running" : "failed", { Kind: "loop" })),
    ...unkept.map(({ op }) => row(op, "failed", { Kind: "loop" })),
    ...aborted.map(({ op, is, hasOldKey }): AgainOut => {
      return { ...row(op, "cancelled", step(stepNameIn(is))), ...(hasOldKey && { Keys: "new" }) };
    }),
    ...openSteps(plan).map(({ op, name, hasResult }) => row(op, hasResult ? "completed" : "running", step(name))),
  ];
}

// ------------------------------------------------------------------------------------------------------------ warnings

const compensatesNothing = "A reset compensates nothing, and the steps run again with new idempotency keys.";

/** Only the worker finds these steps, because no journal tells where a bug was thrown. */
const repeatsWayOut =
  "The run has met a bug. If that has passed a catch or finally, their steps may execute again with new idempotency keys.";

/** The warnings about the run that the user has named. Its children get none of these. */
export function warningsAbout(plan: Rewind): string[] {
  const others = unfinishedRepairWarning(plan);
  if (plan.request.verb === "reset") return [compensatesNothing, ...parallelWarning(plan), ...others];
  const handled = plan.request.verb === "retry" && plan.way === "continue" ? handledWarning(plan) : [];
  const wayOut = plan.data.threw && plan.way !== "repeat" ? [repeatsWayOut] : [];
  return [...handled, ...wayOut, ...completionWarning(plan), ...others];
}

/** The earlier repair has removed its work from the journal, so this one cannot list it. */
export function unfinishedRepairWarning({ view, data, way }: Rewind): string[] {
  if (way === "compensate" || data.gaps === undefined) return [];
  return [
    `${view.state.ID} has not continued since its last repair. It also repeats the work that the dry run of that repair has listed.`,
  ];
}

/** The compensations of a run that was interrupted with a bug have never begun, and only its corrected code can begin them. */
function completionWarning({ view, journal, way }: Rewind): string[] {
  const hasBegun = journal.some(({ op }) => op === marks.failed || op === marks.undo);
  if (way !== "compensate" || hasBegun) return [];
  return [
    `A bug has kept ${view.state.ID} from compensating. If its corrected code catches the cancellation or the timeout, ` +
      "does more work and returns, the run completes instead.",
  ];
}

/**
 * The warning for a retry with `dropSignals` that drops nothing, so that the code gets the same values again.
 * @param again the work that the retry repeats, including that of children
 */
export function keptValuesWarning({ view, journal }: Rewind, again: readonly AgainOut[]): string {
  const isValue = (entry: JournalEntry) =>
    exchangeIn(entry)?.Op === caseOps.recv || isPromiseOf(view.ownId, closedChannelOf(entry) ?? "");
  const last = journal.findLast(isValue);
  const child = again.find(({ Kind, Status }) => Kind === "call" && Status === "failed")?.Child;
  return [
    `"dropSignals" drops no value that ${view.state.ID} has received before its failure.`,
    ...(last ? [`To drop the last one, also give "from" with ${last.op}. The later steps then get new keys.`] : []),
    ...(child ? [`It does not apply to children. To drop a value of ${child}, retry that run first.`] : []),
  ].join(" ");
}

/** No journal tells whether the code repeats dropped work, or does other work of that name: see key-owners.ts. */
export function droppedWorkWarning(plan: Rewind): string | undefined {
  const followed = plan.way === "continue" ? afterFailure(plan) : [];
  const [name] = followed.flatMap((entry) => (isInternalStep(entry) ? [] : (nameIn(entry.is) ?? [])));
  if (name === undefined) return undefined;
  return (
    `${plan.view.state.ID} has asked for ${JSON.stringify(name)} after its failure. If it did so in a catch, other work of ` +
    "that name at its position can get its idempotency key, so check that the other side has not ignored that work. " +
    "If the code now does more before it, as before a finally, it gets a new key, and has its effect a second time."
  );
}

/** Only the worker knows the code of the successor, and the position of its start. */
export function successorWarning({ ID }: AgainOut): string {
  return (
    `${ID} began after the failure, so a new child may take its place and execute its finished steps again. ` +
    "They keep their idempotency keys only at the same positions. New code in the child or a start in another place can change those."
  );
}

/**
 * Warns of parallel steps that execute again. The journal orders steps by their ends, and a reset drops all entries
 * after its point.
 */
function parallelWarning({ removed: [first, ...later] }: Rewind): string[] {
  const endMs = (first?.t ?? -Infinity) + (first?.ms ?? 0);
  const step = later.find((entry) => readAs(entry, "step")?.result && beganMs(entry) < endMs);
  if (step === undefined) return [];
  return [
    `Steps of other items or branches that have ended later run again too, such as ${stepNameIn(step.is)} (${step.op}).`,
  ];
}

/**
 * The user may expect that a retry repeats a failure which the code has caught. It does not, so such a retry helps only
 * if the code was corrected.
 */
function handledWarning({ view, journal, removed, calls }: Rewind): string[] {
  const repeatsNothing = calls.length === 0 && removed.every(({ op }) => op === marks.failed);
  const handled = repeatsNothing && journal.findLast(errorOf);
  if (!handled) return [];
  const name = stepNameIn(handled.is);
  const what = name === undefined ? `operation ${handled.op}` : handled.is;
  const example = name === undefined ? "" : `, such as ${JSON.stringify(name)}`;
  return [
    `The retry of ${view.state.ID} repeats no step: its code has caught the failure of ${what}, and has thrown another error. ` +
      `Unless you have corrected the code, it fails again. To repeat a step or call, name it in "from"${example}.`,
  ];
}
