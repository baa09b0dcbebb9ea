/**
 * Limits what corrected code may do in a retry that only compensates.
 *
 * A cancellation or a timeout can end a run that has a bug, and its compensations then count as failed. The retry
 * replays the corrected code, which continues past the place of the bug until it gets that interruption. Its operations
 * there must have no effect outside of the run, and must not change how the run ends.
 *
 * The code gets no error for such an operation, because it may still have to register the compensation of earlier work.
 */
import { cancelChannel, cancelSelect } from "../../../protocol/frozen/names.ts";
import { readAs } from "../../../runs/format/format.ts";
import { compensatingText } from "../../../runs/format/repairs/owed.ts";
import { marks } from "../../../runs/format/run.ts";
import { interruptionError } from "../../../runs/format/start.ts";
import { readError } from "../../values/errors.ts";
import type { Branch } from "../interruption/cancellation.ts";
import { interruptionOf, isSpent, type Run } from "../run.ts";
import type { Effect } from "../commit/unstored.ts";

/** Whether the run only compensates, and this branch does not know yet of the interruption in its journal. */
export function isTooLate(run: Run, branch: Branch): boolean {
  const { cancellation } = branch;
  if (!run.data.retried?.isOwed || run.phase.is !== "running" || cancellation.isProtected) return false;
  // A branch that knows of the interruption cleans up, and may need any operation for that.
  const isUntold = interruptionOf(run) === undefined || cancellation.isUntold(branch);
  return isUntold && run.journal.get(cancelSelect) !== undefined;
}

/**
 * Whether the run only compensates, and this branch asks for work in the very turn in which the code had broken. No
 * commit has stored that turn.
 */
export function isBehindBug(run: Run, branch: Branch): boolean {
  if (!isTooLate(run, branch)) return false;
  const brokeAt = readAs(run.journal.get(cancelSelect), "wait")?.brokeAt;
  return brokeAt !== undefined && (isSpent(run, brokeAt) ? lastAnswerOf(run) : brokeAt) === run.code.given?.op;
}

/** The last turn before the interruption. The bug was there if a repair has set aside the work that it has led to. */
function lastAnswerOf({ journal: { entries } }: Run): string | undefined {
  const before = entries.slice(
    0,
    entries.findLastIndex(({ op }) => op === cancelSelect),
  );
  return before.findLast((entry) => readAs(entry, "wait", "step", "loop"))?.op;
}

/** Whether the run leaves out this new close. It may still cancel its own children, because that only stops work. */
export function skipsClose(run: Run, branch: Branch, effect: Effect): boolean {
  if (effect.kind !== "close" || !isTooLate(run, branch)) return false;
  return !run.journal.entries.some(({ child }) => child !== undefined && cancelChannel(child) === effect.close.Chan);
}

/**
 * Call it when the code has returned or thrown. The run counts as interrupted from then on, if this gives an error.
 * @returns the interruption that has ended the run before its retry, if it replaces the outcome of the code
 */
export function repeatInterruption(run: Run, how: "returned" | "threw"): Error | undefined {
  if (!run.data.retried?.isOwed || run.phase.is !== "running") return undefined;
  const { branch } = run.code.main;
  if (how === "threw" && !isBehindBug(run, branch)) return undefined;
  // Code that has caught the interruption and done more work would have completed without the bug too. Its compensations
  // would reverse only a part of its work, such as the payment but not the delivery.
  if (how === "returned" && run.ending.hasCleanedUp) return undefined;
  const first = run.journal.entries.find(({ op }) => op === cancelSelect || op === marks.failed);
  const wait = readAs(first, "wait");
  if (wait === undefined) return undefined;
  branch.cancellation.begin(readError(interruptionError(run.data, wait.case, wait.data)), false);
  return interruptionOf(run);
}

/**
 * A run that has begun to compensate has failed for good. Its failure may have hidden a bug, and the corrected code then
 * does not fail. That counts only if the work that the bug has led to is set aside, or if the code is in a `finally` that
 * a timeout has kept from doing any. Other changed code does not fit.
 * @returns the error with which the run fails again
 */
export function repeatFailure(run: Run, how: "returned" | "waits"): Error | undefined {
  const { retried, spent } = run.data;
  if (!retried?.isOwed || run.phase.is !== "running" || !run.journal.get(marks.undo)) return undefined;
  const isCleaningUp = how === "waits" && [...run.open.values()].some(({ branch }) => branch.knowsOfEnd);
  if (!(spent ?? run.origin.skips ?? isCleaningUp)) return undefined;
  const [message = ""] = retried.error?.message.split(compensatingText) ?? [];
  return interruptionOf(run) ?? readError({ ...retried.error, message });
}
