/**
 * The retry of a failed run, without its requests. runs/retry.ts makes them.
 */
import { isInternalStep, errorOf, withFacts, readAs, closedChannelOf } from "./format.js";
import { resultOwner } from "./frozen/names.js";
import { isPromiseOf, permitChannel } from "./names.js";
import { nearest } from "./near.js";
import { stepNameIn, nameIn, caseOps } from "./operation.js";
import { planCompensation } from "./owed.js";
import { recordsOf } from "./records.js";
import type { SelectBody } from "./requests.js";
import { rollBack, type Rollback } from "./rollback.js";
import {
  marks,
  repairSelect,
  startSelect,
  type DoneData,
  type JournalEntry,
  type RunningData,
  type WrittenError,
} from "./run.js";
import { shortError } from "./shorten.js";
import type { AgainOut } from "./runs.js";
import { interruption, startNow } from "./start.js";
import { withVoids } from "./streams.js";
import type { Seen } from "./summary.js";

export interface FailedRun {
  readonly id: string;
  /** With its whole journal. */
  readonly data: RunningData;
  readonly error: WrittenError;
  readonly undone: true | undefined;
  readonly done: DoneData;
}

export interface RetryPlan {
  readonly run: Omit<FailedRun, "done">;
  readonly from: string | undefined;
  /** Of a reset: the name of the step to which it goes back. */
  readonly step?: string;
  readonly rollback: Rollback;
  /** It only finishes the compensations that have failed. */
  readonly isOwed: boolean;
  /** Called runs whose results the code waits for again. */
  readonly children: readonly string[];
  /** Called runs that may have failed too. */
  readonly calls: readonly string[];
  /** Closed channels that must go, so that others can wait there again. */
  readonly channels: readonly string[];
}

/**
 * @param from an operation, or the name of a step or a called run. Default: the one that failed, or the first one if the run has undone its work
 * @returns undefined if the journal has no such name
 */
export function planRetry(given: FailedRun, named: string | undefined): RetryPlan | undefined {
  const owed = planCompensation(given.data, given.done);
  // The step of a compensation is not a place to go back to, but a user may well name it.
  const [run, from] = owed ? [{ ...given, undone: undefined }, undefined] : [given, named];
  const { id, data, error, undone } = run;
  const rollback = owed ?? rollBack(data, error, from ?? undone);
  if (rollback === undefined) return undefined;
  const { awaited, calls } = (from ?? undone) ? { awaited: [], calls: [] } : rollback;
  const children = awaited.flatMap((chan) => resultOwner(chan) ?? []);
  const channels = [permitChannel(id, data), ...rollback.awaited.filter((chan) => isPromiseOf(id, chan))];
  return { run, from, rollback, isOwed: owed !== undefined, children, calls, channels };
}

/** Why the retry that a user has asked for must not be made. @param from as the user gave it */
export function objectionTo(
  { run, rollback, isOwed }: RetryPlan,
  id: string,
  from: string | undefined,
): string | undefined {
  if (!isOwed || from === undefined || rollback.removed.some((entry) => isNamed(entry, from, run.data)))
    return undefined;
  return `A compensation of ${id} has failed, so its work is not undone. Retry it without "from" first: that only finishes the compensation.`;
}

/** The user may expect that a retry repeats a failure which the code has caught. But it helps only if the code was corrected. */
export function warningsAbout({ run, from, rollback, isOwed, calls }: RetryPlan, id: string): string[] {
  const repeatsNothing = calls.length === 0 && rollback.removed.every(({ op }) => op === marks.failed);
  const handled = from === undefined && !isOwed && !run.undone && repeatsNothing && rollback.journal.findLast(errorOf);
  if (!handled) return [];
  const name = stepNameIn(handled.is);
  const what = name === undefined ? `operation ${handled.op}` : handled.is;
  const example = name === undefined ? "" : `, such as ${JSON.stringify(name)}`;
  return [
    `The retry of ${id} repeats no step: its code has caught the failure of ${what}, and has thrown another error. ` +
      `Unless you have corrected the code, it fails again. To repeat a step or call, name it in "from"${example}.`,
  ];
}

/** A call is named by its start. */
function isNamed(entry: JournalEntry, from: string, { journal }: RunningData): boolean {
  const child = errorOf(entry) && resultOwner(closedChannelOf(entry));
  const start = child === undefined ? undefined : journal.find((one) => one.child === child);
  const names = [entry, start ?? entry].flatMap(({ op, is, activity }) => {
    const name = nameIn(is) ?? is;
    return [op, name, `${name}.${activity}`];
  });
  return names.includes(from);
}

/** @param children says for each of `plan.children` whether it goes on. If not, the run starts another one. */
export function retriedData(
  { run: { data: old, undone, error }, from, step, isOwed, rollback: { at, journal, loops, removed } }: RetryPlan,
  children: Readonly<Record<string, boolean>>,
  {
    nowMs,
    newSeed,
    request,
  }: { readonly nowMs: number; readonly newSeed: () => string; readonly request?: string | undefined },
): RunningData {
  const { round = 0, keys = 0, forkOf } = old.retried ?? {};
  // The code may take another way now, so readers cannot count on new attempts of these.
  const voided = removed.filter((entry) => readAs(entry, "step", "loop") && !(entry.op in loops)).map(({ op }) => op);
  const voids = withVoids(old.publishing?.voids, Object.keys(old.streams ?? {}), voided);
  return {
    ...withFacts(old, { isExtended: true }),
    ...(undone && from === undefined && { seed: newSeed() }),
    ...((from ?? undone) && old.received && { received: old.received.filter(({ Op }) => Op === caseOps.recv) }),
    ...((from ?? undone) && { childKeys: undefined }),
    // Steps that ran beside the failure get all their attempts again too.
    ...(isOwed && { minRelease: "0.4", retries: {}, moreRetries: undefined }),
    // The schema has refused the input, and a replay would not check it again.
    journal: old.raw && journal.every(({ op }) => op === startSelect) ? [] : journal,
    loops,
    retried: {
      round: round + 1,
      keys: from === undefined ? keys : round + 1,
      at: nowMs,
      attempts: old.lastAttempt ?? 0,
      error: shortError(error),
      ...(request !== undefined && { request }),
      ...(forkOf !== undefined && { forkOf }),
      ...(isOwed && { isOwed }),
      ...(step !== undefined && { step }),
    },
    ...(old.streams && { publishing: { ...old.publishing, voids } }),
    gaps: { at, children },
  };
}

/** The children that have ended and start again, by their IDs with the namespace. */
export type Restarts = ReadonlyMap<string, Pick<AgainOut, "Status" | "Keys">>;

/** The work that a retry repeats, and finished work that may have followed from the failure. */
export function againOf(
  { run, from, rollback }: RetryPlan,
  seen: Seen,
  restarts: Restarts,
): Record<"again" | "maybe", AgainOut[]> {
  const { removed, journal, at } = rollback;
  const Keys = (from ?? run.undone) ? "new" : "same";
  const spawns = journal.flatMap((entry) => (entry.child === undefined ? [] : recordsOf(entry, seen)));
  const starts = new Map(spawns.map((record) => [record.Child, record]));
  const listed = (entries: readonly JournalEntry[]) => {
    // A step that the timeline hides runs again like any other.
    const records = entries.flatMap((entry) => recordsOf(entry, seen, isInternalStep));
    const started = new Set(records.flatMap(({ Kind, Child }) => (Kind === "spawn" && Child) || []));
    return records.flatMap(({ Kind, Status, Child, ...own }): AgainOut[] => {
      // As in the timeline, a call has the operation and the name of its start.
      const { Op, Name } = (Kind === "call" && starts.get(Child)) || own;
      const isCall = Kind === "call" && Status !== "completed" && !started.has(Child ?? "");
      if (Kind !== "step" && Kind !== "spawn" && Kind !== "loop" && !isCall) return [];
      return [
        { ID: seen.state.ID, Op, Kind, ...(Name !== undefined && { Name }), Status, ...(Child && { Child }), Keys },
      ];
    });
  };
  // What began before the first failure ended did not follow from it.
  const { t = -Infinity, ms = 0 } = removed[0] ?? {};
  const later = journal.slice(at).filter((entry) => !readAs(entry, "wait") && (entry.t ?? Infinity) >= t + ms);
  const again = listed(removed);
  const awaited = new Set(again.map(({ Child }) => Child));
  const cancelled = listed(journal.filter(({ child }) => child !== undefined)).flatMap((start): AgainOut[] => {
    const restart = awaited.has(start.Child) ? undefined : restarts.get(start.Child ?? "");
    return restart ? [{ ...start, Kind: "call", Status: restart.Status }] : [];
  });
  const withKeys = (one: AgainOut): AgainOut =>
    restarts.get(one.Child ?? "")?.Keys === "new" ? { ...one, Keys: "new" } : one;
  return {
    again: [...again, ...cancelled].map(withKeys),
    maybe: listed(later).filter(({ Child = "" }) => !restarts.has(Child)),
  };
}

/** Names of steps that an error offers. */
const offeredMax = 20;

/** The message for a `from` that the journal does not have. */
export function noSuchPoint(id: string, { journal, past }: RunningData, from: string): string {
  const nameOf = ({ is }: { readonly is: string }) => nameIn(is) ?? [];
  const isPast =
    `step ${from}` in (past?.totals ?? {}) ||
    past?.entries.some((entry) => entry.op === from || nameOf(entry) === from);
  if (isPast) return `${JSON.stringify(from)} is in an iteration that has ended, and ${id} cannot go back there.`;
  const names = [...new Set(journal.flatMap(nameOf))];
  const near = nearest(from, names);
  const offer =
    near === undefined
      ? ` It has: ${names.slice(0, offeredMax).join(", ") || "none"}.`
      : ` Did you mean ${JSON.stringify(near)}?`;
  return `The journal of ${id} has no step or call ${JSON.stringify(from)}.${offer}`;
}

export function retriedSelects(id: string, data: RunningData, caller?: string): SelectBody[] {
  return [startNow, interruption({ id, data, caller })];
}

/** If the caller dies while it holds an ended run, this timer fires, and a worker closes the result again. */
export function repairTimer(stateVersion: number, afterMs: number): SelectBody & { readonly ID: string } {
  return { ID: `${repairSelect} ${stateVersion}`, Cases: [{ Op: caseOps.time, After: afterMs }] };
}
