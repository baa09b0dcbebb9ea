/**
 * A branch can be stopped while it holds a value that it has received. This file decides what becomes of that value.
 *
 * | since the receive, the branch                              | the value                                        |
 * | ---------------------------------------------------------- | ------------------------------------------------ |
 * | has only asked for a step, a send or a take                | returns to the run, and the next receive gets it |
 * | has begun a step, changed a variable, or waits for a timer | does not return, and the run shows it as unread  |
 *
 * A value of the second row may have been counted, or have had its effect. Another receive would repeat that. Code that
 * gets an error in place of its step can still use the value. So the value returns only if that code ends without more
 * work. Where the table does not decide, the worker warns: see dropped-values.ts.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { replyKeyIn } from "../../../runs/format/ask.ts";
import { readAs } from "../../../runs/format/format.ts";
import { isSharedCase } from "../../../runs/format/offers.ts";
import { resultOwner } from "../../../protocol/frozen/names.ts";
import { isInboxOf, isPrivateTo } from "../../../protocol/names.ts";
import { exchangeIn } from "../../../runs/rules/rewind/values.ts";
import type { JournalEntry, RunningData } from "../../../runs/format/run.ts";
import { amendEntry, noteDecision } from "../changes.ts";
import type { Open } from "../open.ts";
import { isBuiltIn } from "../origin.ts";
import { mayHaveBegunEarlier, type Run } from "../run.ts";
import { ensureUnused, type HeldValue } from "./records.ts";
import { ensureWithdrawn } from "../commit/unstored.ts";
import { ensureTakeover } from "../replay/takeover.ts";
import { storedVars } from "../vars/changes.ts";

/** A receive that is more than this many operations back in its branch counts as dealt with. */
const distanceMax = 20;
/**
 * Each commit repeats the unfinished signals. So a run keeps only the last ones, and only values with so many
 * characters.
 */
const unfinishedMax = 100;
const valueLengthMax = 512;

/**
 * Notes the values that the branches of these operations hold. Call it before the operations are stopped.
 * @param holds whether the values of the branch with this path count
 */
export function noteHeldValues(run: Run, stopped: Iterable<Open>, holds: (branch: string) => boolean): void {
  if (run.isReplay || isBuiltIn(run.origin.workflow)) return;
  for (const open of stopped) {
    const receive = isWorkOn(open) ? receiveBefore(run, open.op, holds) : undefined;
    // A branch that is stopped in the turn of its receive has caused that itself.
    if (receive === undefined || receive.op === run.code.given?.op) continue;
    noteUse(run, open, receive, hasWorkAfter(run, receive, run.unused?.held.get(receive.op)?.waits ?? []));
  }
}

/**
 * A branch still gets a value that came just after the timeout of its scope, or the result of its work on an earlier
 * value. Call this if the branch then gets the error of that timeout in place of `asked`.
 */
export function noteLateValue(run: Run, asked: Open): void {
  if (run.isReplay || isBuiltIn(run.origin.workflow) || !isWorkOn(asked)) return;
  const receive = receiveBefore(run, asked.op, () => true);
  const given = run.code.given?.op;
  if (receive === undefined || given === undefined) return;
  const isLate = given === receive.op || run.unused?.held.get(receive.op)?.waits.includes(given) === true;
  if (!isLate) return;
  noteVarChanges(run);
  noteUse(run, asked, receive, hasWorkAfter(run, receive, []));
}

/**
 * Notes that the branch of `receive` is stopped at `open`.
 * @param hasWorked whether it has finished other work since the receive. A timer is then no longer work on the value
 */
function noteUse(run: Run, open: Open, receive: JournalEntry, hasWorked: boolean): void {
  if (hasWorked && isTimer(open)) return;
  const held = run.unused?.held.get(receive.op) ?? { use: "none", waits: [] };
  const use = furthest(held.use, hasWorked ? "begun" : useBy(run, open, receive));
  ensureUnused(run).held.set(receive.op, { use, waits: [...held.waits, open.op], branch: open.branch });
}

/**
 * Whether the operation can belong to the handling of a value. A branch that waits for its next value has finished with
 * the last.
 */
function isWorkOn(open: Open): boolean {
  if (open.kind !== "select") return open.kind === "step";
  return open.cases.length > 0 && !open.cases.some(({ Op, Chan }) => Op === caseOps.recv && !resultOwner(Chan));
}

export function isTimer(open: Open): boolean {
  return open.kind === "select" && open.cases.every(({ Op }) => Op === caseOps.time);
}

/**
 * How far a branch has got with the value of `receive`, judged by the operation `open` at which it is stopped.
 *
 * - `none`: the value has had no effect, so it can return to the run. This is the first row of the table above.
 * - `tried`: the value may have had an effect, but no work on it has ended.
 * - `begun`: the work is further on. Here that means that the branch waits for the result of another run, or that its
 *   send has found a receiver.
 *
 * The last two are the second row. They differ if the code catches the error of the stop, and finishes other work. A
 * `tried` value then counts as handled, while a `begun` one still shows as unread: see {@link settleHeldValues}.
 */
function useBy(run: Run, open: Open, receive: JournalEntry): HeldValue["use"] {
  if (isTimer(open) || hasChangedVars(run, receive)) return "tried";
  if (hasSent(run, open)) return "begun";
  // A send or a take that still waits has had no effect. Any other select that `isWorkOn` accepts waits for a result.
  if (open.kind === "select")
    return open.cases.some(({ Op }) => Op === caseOps.send || Op === caseOps.take) ? "none" : "begun";
  // A step is unused only if no attempt can have begun. `isAnnounced` means that the service was told that an
  // at-most-once step may have begun. `ended` and `retries` have the steps with an earlier attempt.
  if (open.kind !== "step" || open.state === "running" || open.isAnnounced || run.attempts?.ended.has(open.op))
    return "tried";
  return run.attempts?.retries.has(open.op) || mayHaveBegunEarlier(run, open) ? "tried" : "none";
}

/** Whether the service has completed the send of this select, although the code has not got that result yet. */
function hasSent({ selects, unstored }: Run, { op }: Open): boolean {
  const isSent = ({ Select, Op, Ok }: ResultOut) => Select === op && Op === caseOps.send && Ok;
  return selects.arrived.has(op) && unstored.results.some(isSent);
}

function furthest(one: HeldValue["use"], other: HeldValue["use"]): HeldValue["use"] {
  return one === "begun" || other === "none" ? one : other;
}

/** Notes whether the last turn has changed the variables. Call it before the code gets the next entry. */
export function watchVars(run: Run, entry: JournalEntry): void {
  const isWatched = entry.op.includes(".") && readAs(entry, "wait") !== undefined && !isBuiltIn(run.origin.workflow);
  if (!isWatched && run.unused === undefined) return;
  const text = noteVarChanges(run);
  ensureUnused(run).varsBefore = isWatched ? (text ?? textOfVars(run)) : undefined;
}

/** @returns the variables as text, if the current turn is watched */
function noteVarChanges(run: Run): string | undefined {
  const { unused } = run;
  const { given } = run.code;
  if (unused?.varsBefore === undefined) return undefined;
  const text = textOfVars(run);
  if (given && unused.varsBefore !== text) unused.changedVars.add(given.op);
  return text;
}

function textOfVars({ vars }: Run): string {
  try {
    return JSON.stringify(storedVars(vars));
  } catch {
    // The runner reports variables that cannot be stored.
    return "";
  }
}

/** Whether the turn of this receive, or a later one of its branch, has changed the variables. */
export function hasChangedVars(run: Run, receive: JournalEntry): boolean {
  const { journal } = run;
  const since = journal.entries.slice(journal.entries.lastIndexOf(receive));
  return since.some(({ op }) => run.unused?.changedVars.has(op) && op.startsWith(`${branchOf(receive.op)}.`));
}

/** The last receive before `op`, in its branch or in one around it. */
function receiveBefore(run: Run, op: string, holds: (branch: string) => boolean): JournalEntry | undefined {
  for (let at = op; at.includes(".") && holds(branchOf(at)); at = branchOf(at)) {
    const number = Number.parseInt(at.slice(at.lastIndexOf(".") + 1));
    for (let before = number - 1; before > 0 && before >= number - distanceMax; before--) {
      const entry = answerOf(run, `${branchOf(at)}.${before}`);
      if (entry?.returned) return undefined;
      const value = entry && exchangeIn(entry);
      if (value?.Op !== caseOps.recv) continue;
      return isOwnValue(run, value) ? entry : undefined;
    }
  }
  return undefined;
}

/** A request has a caller who learns what has become of it, and a private channel may end with the branch. */
export function isOwnValue(run: Run, { Chan, Data }: ResultOut): boolean {
  return !replyKeyIn(Data) && !isPrivateTo(run.origin.id, String(Chan));
}

/**
 * The entry with the final answer of a select. A select that has refused values has waited again under names below its
 * own.
 */
function answerOf({ journal }: Run, op: string): JournalEntry | undefined {
  let entry = journal.get(op);
  for (let again = 1; readAs(entry, "wait")?.refusal; again++) entry = journal.get(`${op}.0.${again}`);
  return entry;
}

/**
 * The path of the branch that has asked for `op`. A select that waits again is named `<first operation>.0.<n>`, which
 * is not a branch.
 */
export function branchOf(op: string): string {
  const select = op.replace(/(\.0\.\d+)+$/, "");
  return select.slice(0, Math.max(0, select.lastIndexOf(".")));
}

/**
 * Whether the branch of the receive has finished other work since then.
 * @param stopped the operations whose entries only say that they were stopped
 */
function hasWorkAfter({ journal }: Run, receive: JournalEntry, stopped: readonly string[]): boolean {
  const inside = `${branchOf(receive.op)}.`;
  return journal.entries.slice(journal.entries.lastIndexOf(receive) + 1).some((entry) => {
    const isOther = !entry.op.startsWith(inside) || entry.op.startsWith(`${receive.op}.`) || stopped.includes(entry.op);
    return !isOther && isFinishedWork(entry);
  });
}

export function isFinishedWork(entry: JournalEntry): boolean {
  return readAs(entry, "step", "loop", "effect") !== undefined || exchangeIn(entry)?.Op === caseOps.send;
}

/**
 * Decides about the held values whose branches have stopped.
 * @param ended the prefix of the operations of a scope that ends now
 */
export function settleHeldValues(run: Run, ended?: string): void {
  for (const [op, held] of run.unused?.held ?? []) {
    const { use, waits, isTimedOut } = held;
    const isOver = ended !== undefined && op.startsWith(ended);
    if (!isOver && waits.some((one) => run.open.has(one))) continue;
    run.unused?.held.delete(op);
    const receive = run.journal.get(op);
    const value = receive && exchangeIn(receive);
    const branch = branchOf(op);
    const continues = !isOver && [...run.open.values()].some((open) => open.op.startsWith(`${branch}.`));
    if (receive === undefined || value === undefined) continue;
    if (continues && isTimedOut) keepUnfinished(run, value);
    if (!continues && hasEscapedStop(run, op, held)) continue;
    if (continues || (use !== "begun" && hasWorkAfter(run, receive, waits))) {
      // A `catch` may use the value, but a `finally` may only clean up. Hosted code may not have been stopped at all.
      if (isUntouched(run, receive, held) && !run.origin.workflow.isHosted) noteDrop(run, value);
      continue;
    }
    if (use === "none") returnUnlessSent(run, receive, value, waits);
    // A step that a timeout has aborted can still succeed.
    else if (!waits.every((one) => readAs(run.journal.get(one), "step")?.result)) keepUnfinished(run, value);
  }
}

/** Whether the branch had at most slept since the receive, when it was stopped. */
function isUntouched(run: Run, receive: JournalEntry, { use, waits }: HeldValue): boolean {
  if (use !== "tried") return use === "none";
  return !hasChangedVars(run, receive) && !waits.some((op) => readAs(run.journal.get(op), "step"));
}

/**
 * Whether the selects of the branch had their results already, and its code has ended without learning of the stop.
 * Hosted code does not report what it learns.
 */
function hasEscapedStop({ journal, origin }: Run, receive: string, { waits, branch }: HeldValue): boolean {
  const hasResult = (op: string) => branchOf(op) === branchOf(receive) && readAs(journal.get(op), "wait") !== undefined;
  return !origin.workflow.isHosted && !branch.knowsOfEnd && waits.every(hasResult);
}

/**
 * Hosted code has found that nothing reads the value of this receive.
 * @param returns whether the value returns to the run, for its next receive
 */
export function settleUnread(run: Run, op: string, returns: boolean): void {
  const receive = run.journal.get(op);
  const value = receive && exchangeIn(receive);
  if (run.isReplay || receive === undefined || value === undefined) return;
  if (returns) returnValue(run, receive, value);
  // A request need not be kept, because its caller learns that it has no reply.
  else if (!replyKeyIn(value.Data)) keepUnfinished(run, value);
}

/**
 * A timeout of hosted code has stopped the step behind this receive before it has begun. Such a timeout is no branch, so
 * its code may continue with the value in a variable. The value then cannot return, and shows as unread.
 */
export function noteTimedOutValue(run: Run, op: string): void {
  const held = run.unused?.held.get(op);
  if (held) ensureUnused(run).held.set(op, { ...held, isTimedOut: true });
  else settleUnread(run, op, false);
}

/**
 * One of the stopped selects may complete its send before the next commit has withdrawn it. The service then refuses that
 * commit. Because the select counts as interrupted, the code executes again, and {@link hasSent} knows of the send.
 */
function returnUnlessSent(run: Run, receive: JournalEntry, value: ResultOut, waits: readonly string[]): void {
  for (const op of waits) {
    const open = run.open.get(op) ?? run.stopped?.get(op);
    const sends = open?.kind === "select" && open.cases.some(({ Op }) => Op === caseOps.send);
    if (sends) ensureWithdrawn(run.unstored).interrupted.add(op);
  }
  returnValue(run, receive, value);
}

function returnValue(run: Run, receive: JournalEntry, value: ResultOut): void {
  amendEntry(run, { ...receive, returned: true });
  ensureTakeover(run).returnValue(value);
}

function keepUnfinished(run: Run, value: ResultOut): void {
  const isShared = isSharedCase(run.origin.id, value);
  const unused = ensureUnused(run);
  const isKnown = unused.unfinished.some(({ Select }) => Select === value.Select);
  // The end of the run lists the value of a shared channel.
  if (!isKnown && !isShared) noteDrop(run, value);
  if (isKnown || !(isShared || isInboxOf(run.origin.id, String(value.Chan)))) return;
  const isSmall = JSON.stringify(value.Data).length <= valueLengthMax;
  unused.unfinished = [...unused.unfinished, isSmall ? value : { ...value, Data: null }].slice(-unfinishedMax);
  noteDecision(run);
}

/** The next commit reports this value, which the code may not have used, for the finding `unread`. */
export function noteDrop(run: Run, value: ResultOut): void {
  if (!run.isReplay) (run.unstored.dropped ??= new Map()).set(value.Select, value);
}

/**
 * After a rewind, a stopped branch may continue. It still has its value, so this removes the copy that has returned to
 * the run.
 */
export function withRevivedValues(probed: Run, data: RunningData): RunningData {
  const received = [...(data.received ?? [])];
  const continues = (receive: string) =>
    [...probed.open.values()].some(({ op }) => op.startsWith(`${branchOf(receive)}.`));
  const hasReturned = (receive: string) => received.some(({ Select }) => Select === receive);
  const unfinished = data.unfinished?.filter(({ Select }) => !continues(Select) && !hasReturned(Select));
  const journal = data.journal.map((entry) => {
    if (!entry.returned || !continues(entry.op)) return entry;
    const used = { ...entry, returned: undefined };
    const value = exchangeIn(used);
    // Several values of a channel can have the same time.
    const isSame = ({ Chan, At, Data }: ResultOut) =>
      Chan === value?.Chan && At === value?.At && JSON.stringify(Data) === JSON.stringify(value.Data);
    const at = received.findIndex(isSame);
    if (at < 0) return entry;
    received.splice(at, 1);
    return used;
  });
  return { ...data, journal, received, ...(unfinished && { unfinished }) };
}
