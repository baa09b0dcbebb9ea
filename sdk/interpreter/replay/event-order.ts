/**
 * The earlier event wins, even if the events belong to different branches. Within one select the service decides that.
 *
 * | the run finds                                                 | so                                                   |
 * | ------------------------------------------------------------- | ---------------------------------------------------- |
 * | a timer, and an earlier signal whose branch receives again    | the timer is set again, and fires after that receive |
 * | a branch that is a case has ended before the timer has fired  | the branch wins                                      |
 * | a step that is a case has ended before a receive has fired    | the step wins, and the run keeps the value           |
 * | a branch that is a case has ended after an overdue deadline   | the deadline wins                                    |
 * | a cancellation or a timeout, and a later signal or timer      | the wait throws, and the run keeps the signal        |
 *
 * A timer never waits for a step, because it may be the timeout of that step.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { readAs } from "../../../runs/format/format.ts";
import { handoverIn } from "../../../runs/rules/unread-values.ts";
import { exchangeIn } from "../../../runs/rules/rewind/values.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import { instantMs } from "../../values/cases.ts";
import { amendEntry } from "../changes.ts";
import type { OpenSelect } from "../open.ts";
import { arrivedResult, interruptSelect, overtake } from "../operations.ts";
import { hasQuirk, type Run } from "../run.ts";
import { endedAtOf } from "../steps/steps.ts";
import { sentAtOf } from "./takeover.ts";

/** A select that fires within this time may have found its case ready, so its time is not that of its event. */
const promptMsMax = 1000;

/**
 * Sorts the results of a delivery. The results of one write have the same time, so if a timer among them is overdue or
 * meets a stored signal, they are sorted by the times of their events.
 */
export function inEventOrder(run: Run, results: readonly ResultOut[]): readonly ResultOut[] {
  const isOverdue = (one: ResultOut) => one.Op === caseOps.time && dueAtOf(run, one) + promptMsMax < one.At;
  const eventAt = (one: ResultOut) => (one.Op === caseOps.time ? dueAtOf(run, one) : (sentAtOf(one) ?? one.At));
  // A signal wins against a timer with the same time, as it does within one select.
  const isTimer = ({ Op }: ResultOut) => Number(Op === caseOps.time);
  const signalTimes = new Set(results.filter((one) => eventAt(one) < one.At && !isTimer(one)).map(({ At }) => At));
  if (!results.some((one) => isOverdue(one) || (isTimer(one) && signalTimes.has(one.At)))) return results;
  return results.toSorted(
    (one, other) => one.At - other.At || eventAt(one) - eventAt(other) || isTimer(one) - isTimer(other),
  );
}

function dueAtOf({ open, origin }: Run, { Select, Case, At }: ResultOut): number {
  const select = open.get(Select);
  const stored = origin.selects?.find(({ ID }) => ID === Select)?.Cases[Case]?.At;
  const own = select?.kind === "select" && !select.heirs ? select.cases[Case]?.At : undefined;
  return own == null ? (stored ?? At) : instantMs(own);
}

/**
 * An inbox may have more signals that came before this timer, and only a stored receive can show that.
 * @param result must have come with the delivery, because only then the final commit frees the ID of its select
 * @returns whether the result is dropped, so that the next commit sets the timer again with its old time
 */
export function postponesTimer(run: Run, result: ResultOut): boolean {
  const select = timerOf(run, result);
  if (select === undefined || run.open.awake.size > 0) return false;
  const At = dueAtOf(run, result);
  const early = run.unstored.results.filter((one) => (sentAtOf(one) ?? Infinity) <= At).map(({ Chan }) => Chan);
  const receivesAgain = [...(run.open.selects?.newWaits ?? [])].some(({ cases }) =>
    cases.some(({ Op, Chan }) => Op === caseOps.recv && early.includes(Chan)),
  );
  // No later event may overtake the timer.
  if (!receivesAgain || run.code.agenda.some((item) => item.kind === "result" && !timerOf(run, item.result)))
    return false;
  run.selects.registered.delete(select.op);
  run.open.delete(select.op);
  run.open.add(Object.assign(select, { cases: select.cases.with(result.Case, { Op: caseOps.time, At }) }));
  return true;
}

/** The select of a timer that has fired, if the service would choose that timer again. */
function timerOf({ open }: Run, { Select, Op }: ResultOut): OpenSelect | undefined {
  const select = open.get(Select);
  if (Op !== caseOps.time || select?.kind !== "select" || select.heirs) return undefined;
  const isPlain = select.cases.every((one) => one.Op === caseOps.time || one.Op === caseOps.recv);
  return isPlain && select.choice !== "order" ? select : undefined;
}

/**
 * Ends a select because a step or a branch among its cases has ended. A timer that has fired after that does not count.
 * Nor does a receive that has fired after a handover or the end of a step, and the run keeps its value for the next receive.
 */
export function interruptForCase(run: Run, select: OpenSelect): boolean {
  const { op } = select;
  const result = arrivedResult(run, op);
  const isLate = result?.Op === caseOps.time || (result?.Op === caseOps.recv && hasCaseEndedBefore(run, result.At));
  if (!isLate || !run.open.has(op) || mayHaveChosenOtherCase(run)) return interruptSelect(run, select);
  return overtake(run, select, result);
}

/** Whether a step may have begun after an overdue timer has won. Then the timer must win again. */
function mayHaveChosenOtherCase(run: Run): boolean {
  return hasQuirk(run, "overdueTimers") && (run.mayHaveBegun?.steps.size ?? 0) > 0;
}

/**
 * Whether this turn began with a step that an earlier execution has finished before that time, or with a handover. The
 * code gets results in their order, so the handover came first.
 */
function hasCaseEndedBefore({ code: { given }, isReplay, origin }: Run, timeMs: number): boolean {
  if (isReplay || given === undefined) return false;
  return readAs(given, "step") ? endedAtOf(given) < timeMs : handoverIn(origin.id, given) !== undefined;
}

/**
 * Whether a step or a branch among the cases of a select has ended after a deadline of that select. Then the deadline
 * wins. The last entry of the loser notes that, because the replay of an entry without the note lets the loser win.
 */
export function isLateCase(run: Run, select: OpenSelect, own: { readonly op: string; readonly is: string }): boolean {
  const dueAt = Math.min(...select.cases.flatMap(({ At }) => (At == null ? [] : instantMs(At))));
  if (dueAt === Infinity || select.choice === "order" || !run.open.has(select.op)) return false;
  const last = run.journal.entries.findLast((entry) => isResultOf(own, entry));
  if (last === undefined || (eventAtOf(last) ?? 0) <= dueAt) return false;
  if (last.lateFor === select.op) return true;
  if (run.isReplay || mayHaveChosenOtherCase(run) || handoverIn(run.origin.id, last)) return false;
  amendEntry(run, { ...last, lateFor: select.op });
  return true;
}

/**
 * Whether the entry is a result of this step or branch. The branches that a `p.go` has started can continue after its
 * end, so their entries do not count.
 */
function isResultOf({ op, is }: { readonly op: string; readonly is: string }, entry: JournalEntry): boolean {
  const isInside = entry.op.startsWith(`${op}.`) && (is !== "go" || !entry.op.includes(".", op.length + 1));
  return (entry.op === op || isInside) && readAs(entry, "wait", "step") !== undefined;
}

/** When the event of this entry has happened. Undefined if the entry does not tell. */
function eventAtOf(entry: JournalEntry): number | undefined {
  const firedAt = readAs(entry, "wait")?.firedAt;
  if (firedAt === undefined) return entry.now;
  const value = exchangeIn(entry);
  const hasWaited = firedAt > (entry.t ?? Infinity) + promptMsMax;
  return (value && sentAtOf(value)) ?? (hasWaited ? firedAt : undefined);
}
