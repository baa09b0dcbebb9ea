/**
 * Finds a received value that stopped code may have dropped, if its branch does not show whether it has used the value.
 *
 * For example, a scope receives a payment, waits for an address, and times out. Only its local variables tell whether
 * the payment has been used. If it returned, it could be booked twice. So it counts as handled, and the finding
 * `unread` names it.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { resultOwner } from "../../../protocol/frozen/names.ts";
import { labelOf } from "../../../runs/format/operation.ts";
import { exchangeIn } from "../../../runs/rules/rewind/values.ts";
import type { Open } from "../open.ts";
import { isBuiltIn } from "../origin.ts";
import type { Run } from "../run.ts";
import { branchOf, hasChangedVars, isFinishedWork, isOwnValue, noteDrop } from "./unused-values.ts";

/** Only so many of the last entries of the journal are searched for receives. */
const entriesMax = 200;

/**
 * Finds the receives that no work has followed in the code that stops. That includes a branch that has returned its value
 * to such code. Call it after `noteHeldValues`, and before the operations are stopped.
 * @param stops whether the branch with this path stops
 * @param isInside whether the code that stops has made this receive, if only a part of a branch stops
 */
export function noteDroppedValues(
  run: Run,
  open: readonly Open[],
  stops: (branch: string) => boolean,
  isInside: (op: string) => boolean = () => true,
): void {
  const stopped = open.filter(({ op }) => stops(branchOf(op)));
  if (run.isReplay || stopped.length === 0) return;
  const haveWorked = new Set<string>();
  for (const entry of run.journal.entries.slice(-entriesMax).reverse()) {
    const branch = branchOf(entry.op);
    if (!stops(branch)) continue;
    // The entry of a map only records that it has begun.
    if (isFinishedWork(entry) && entry.is !== labelOf({ kind: "map" })) haveWorked.add(branch);
    else if (isInside(entry.op) && exchangeIn(entry) && ![...haveWorked].some((other) => areNested(branch, other))) {
      const waits = stopped.filter(({ op }) => areNested(branch, branchOf(op)));
      noteIfDropped(run, entry.op, waits);
    }
  }
}

/** @param waits the operations at which the code that has received at `op` is stopped */
export function noteIfDropped(run: Run, op: string, waits: readonly Open[]): void {
  const receive = run.journal.get(op);
  const value = receive && exchangeIn(receive);
  if (run.isReplay || isBuiltIn(run.origin.workflow) || !receive || value?.Op !== caseOps.recv) return;
  const chan = String(value.Chan);
  if (!isOwnValue(run, value) || resultOwner(chan) || run.unused?.held.has(op)) return;
  const isUnread = run.unused?.unfinished.some(({ Select }) => Select === op);
  if (isUnread || waits.length === 0 || hasChangedVars(run, receive)) return;
  if (!waits.some((open) => isSignOfUse(open, chan))) noteDrop(run, value);
}

/** Code that waits for the next value of the same channel has finished with the last one. */
function isSignOfUse(open: Open, chan: string): boolean {
  if (open.kind === "select") return open.cases.some(({ Op, Chan }) => Op === caseOps.recv && Chan === chan);
  return open.kind !== "step" || open.state !== "due";
}

/** Whether one branch is the other, or lies inside it. */
function areNested(one: string, other: string): boolean {
  const isInside = (inner: string, outer: string) => outer === "" || `${inner}.`.startsWith(`${outer}.`);
  return isInside(one, other) || isInside(other, one);
}
