/**
 * A branch can be stopped while it holds a value that it has received. This file decides what becomes of that value.
 *
 * | since the receive, the branch                     | the value                                                      |
 * | ------------------------------------------------- | -------------------------------------------------------------- |
 * | has only asked for a step, a send or a take       | returns to the run, and the next receive gets it               |
 * | has only had failed attempts of a step            | returns too. That step continues with its key and its attempts |
 * | waits for a timer, or is in the middle of its work | stays used, because the code may have counted it. A warning names it |
 *
 * Code that gets an error in place of its step can still use the value. So the value returns only if that code ends without more work.
 */
import type { ResultOut } from "../../protocol/answers.js";
import { replyKeyIn } from "../../protocol/ask.js";
import { readAs } from "../../protocol/format.js";
import { resultOwner } from "../../protocol/frozen/names.js";
import { inboxName, isInboxOf, isPrivateTo } from "../../protocol/names.js";
import { caseOps } from "../../protocol/operation.js";
import { exchangeIn } from "../../protocol/rewind/values.js";
import type { JournalEntry, ResumedStep, RunningData } from "../../protocol/run.js";
import { shortError } from "../../protocol/shorten.js";
import { excludeOlderWorkers } from "./earlier.js";
import type { Named, Open, OpenStep } from "./open.js";
import { isBuiltIn, type HeldValue, type Run } from "./run.js";

/** A receive that is further back in its branch has been dealt with. */
const distanceMax = 20;

/**
 * To be called before these operations are stopped.
 * @param holds whether a value counts that the branch with this path has received
 */
export function noteHeldValues(run: Run, stopped: Iterable<Open>, holds: (branch: string) => boolean): void {
  if (run.isReplay || isBuiltIn(run.origin.process)) return;
  for (const open of stopped) {
    const receive = isWorkOn(open) ? receiveBefore(run, open.op, holds) : undefined;
    // A branch that is stopped in the turn of its receive has caused that itself.
    if (receive === undefined || receive.op === run.given?.op) continue;
    const held = run.held.get(receive.op) ?? { use: "none", waits: [], steps: [] };
    const use = hasWorkAfter(run, receive, held.waits) ? "begun" : useBy(run, open);
    if (use === "begun" && isTimer(open) && hasWorkAfter(run, receive, held.waits)) continue;
    const steps = open.kind === "step" ? [...held.steps, resumedOf(run, open)] : held.steps;
    run.held.set(receive.op, { use: furthest(held.use, use), waits: [...held.waits, open.op], steps });
  }
}

/** Whether the operation can belong to the handling of a value. A branch that waits for its next value has finished with the last. */
function isWorkOn(open: Open): boolean {
  if (open.kind !== "select") return open.kind === "step";
  return open.cases.length > 0 && !open.cases.some(({ Op, Chan }) => Op === caseOps.recv && !resultOwner(Chan));
}

function isTimer(open: Open): boolean {
  return open.kind === "select" && open.cases.every(({ Op }) => Op === caseOps.time);
}

function useBy({ retries, ended }: Run, open: Open): HeldValue["use"] {
  if (open.kind === "select")
    return open.cases.some(({ Op }) => Op === caseOps.send || Op === caseOps.take) ? "none" : "begun";
  if (open.kind !== "step" || open.state === "running" || open.isAnnounced || ended.has(open.op)) return "begun";
  return retries.has(open.op) ? "tried" : "none";
}

function furthest(one: HeldValue["use"], other: HeldValue["use"]): HeldValue["use"] {
  return one === "begun" || other === "none" ? one : other;
}

function resumedOf({ retries }: Run, { op, is, keyOp = op }: OpenStep): ResumedStep {
  const retry = retries.get(op);
  if (retry === undefined) return { is, keyOp };
  const { attempts, lost, error } = retry;
  return { is, keyOp, retry: { is, attempts, error: shortError(error), ...(lost !== undefined && { lost }) } };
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
      // A request has a caller who learns what has become of it, and a private channel may end with the branch.
      return replyKeyIn(value.Data) || isPrivateTo(run.origin.id, String(value.Chan)) ? undefined : entry;
    }
  }
  return undefined;
}

/** A select that has refused values has waited again below its own name. */
function answerOf({ journal }: Run, op: string): JournalEntry | undefined {
  let entry = journal.get(op);
  for (let again = 1; readAs(entry, "wait")?.refusal; again++) entry = journal.get(`${op}.0.${again}`);
  return entry;
}

/** A select that waits again is numbered below its first operation, behind a 0. */
function branchOf(op: string): string {
  const select = op.replace(/(\.0\.\d+)+$/, "");
  return select.slice(0, Math.max(0, select.lastIndexOf(".")));
}

/** @param stopped operations that have only an error for their stop */
function hasWorkAfter({ journal }: Run, receive: JournalEntry, stopped: readonly string[]): boolean {
  const inside = `${branchOf(receive.op)}.`;
  return journal.entries.slice(journal.entries.lastIndexOf(receive) + 1).some((entry) => {
    const isOther = !entry.op.startsWith(inside) || entry.op.startsWith(`${receive.op}.`) || stopped.includes(entry.op);
    if (isOther) return false;
    return readAs(entry, "step", "loop", "effect") !== undefined || exchangeIn(entry)?.Op === caseOps.send;
  });
}

/**
 * Decides about the held values whose branches have stopped.
 * @param ended a scope that ends now: the prefix of its operations, and which branches it stops without telling them
 */
export function settleHeldValues(
  run: Run,
  ended?: { readonly prefix: string; readonly isInside: (branch: string) => boolean },
): void {
  for (const [op, { use, waits, steps }] of run.held) {
    const isOver = ended !== undefined && op.startsWith(ended.prefix);
    if (!isOver && waits.some((one) => run.open.has(one))) continue;
    run.held.delete(op);
    const receive = run.journal.get(op);
    const value = receive && exchangeIn(receive);
    const branch = branchOf(op);
    const goesOn = !isOver && [...run.open.values()].some((open) => open.op.startsWith(`${branch}.`));
    if (receive === undefined || value === undefined || goesOn) continue;
    if (use !== "begun" && hasWorkAfter(run, receive, waits)) continue;
    // Code that was told of the stop may have wanted to give up a step that keeps failing.
    const isUnused = use === "none" || (use === "tried" && isOver && ended.isInside(branch));
    if (isUnused) giveBack(run, receive, { ...value, ...(steps.length > 0 && { steps }) });
    else run.warnings.add(warningOf(run, value));
  }
}

function giveBack(run: Run, receive: JournalEntry, value: NonNullable<RunningData["received"]>[number]): void {
  run.journal.replace({ ...receive, returned: true });
  run.takeover.keep(value);
  run.unstored.hasOther = true;
  excludeOlderWorkers(run);
}

function warningOf({ origin: { id }, names }: Run, { Chan }: ResultOut): string {
  const chan = String(Chan);
  const what = isInboxOf(id, chan) ? `the signal ${inboxName(id, chan, names)}` : `a value of the channel ${chan}`;
  const advice =
    "It does not return, because its handling may have begun. Await the branch before its scope or iteration ends";
  return `a branch has received ${what}, and was stopped before it had finished with it. ${advice}`;
}

/** To be called when the code gets an entry. A value that has returned brings the steps that had been asked for with it. */
export function noteResumed({ resumed }: Run, entry: JournalEntry): void {
  if (entry.steps) resumed.set(branchOf(entry.op), [...entry.steps]);
  else if (resumed.size > 0 && exchangeIn(entry)?.Op === caseOps.recv) resumed.delete(branchOf(entry.op));
}

/** The stopped step that this one continues, if there is one. */
export function takeResumed({ resumed }: Run, { op, is }: Named): ResumedStep | undefined {
  for (const [branch, steps] of resumed) {
    const at = branch === "" || op.startsWith(`${branch}.`) ? steps.findIndex((step) => step.is === is) : -1;
    if (at < 0) continue;
    if (steps.length === 1) resumed.delete(branch);
    return steps.splice(at, 1)[0];
  }
  return undefined;
}

/** After a rewind a stopped branch may go on again. It still has its value, so the run must not get that a second time. */
export function withRevivedValues(probed: Run, data: RunningData): RunningData {
  const received = [...(data.received ?? [])];
  const journal = data.journal.map((entry) => {
    const inside = `${branchOf(entry.op)}.`;
    if (!entry.returned || ![...probed.open.values()].some(({ op }) => op.startsWith(inside))) return entry;
    const used = { ...entry, returned: undefined };
    const value = exchangeIn(used);
    const at = received.findIndex((one) => one.Chan === value?.Chan && one.At === value?.At);
    return at >= 0 && received.splice(at, 1) ? used : entry;
  });
  return { ...data, journal, received };
}
