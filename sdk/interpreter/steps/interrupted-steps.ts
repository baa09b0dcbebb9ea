/**
 * Code in another language interrupts steps by itself, as a `TaskGroup` does when one of its tasks has a bug. That
 * interruption is no outcome for corrected code that lets the step run. The step executes again, with the same key.
 */
import { errorOf, readAs } from "../../../runs/format/format.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import { isAtMostOnce } from "../open.ts";
import type { Run } from "../run.ts";

/** The message of the error with which such a step ends. */
export const interruptedText = "it was interrupted";

export function isInterruption(entry: JournalEntry): boolean {
  return readAs(entry, "step") !== undefined && errorOf(entry)?.message === interruptedText;
}

/**
 * Whether a replay without effects (a probe) ignores this entry of an interrupted step, so that the step runs again. A
 * step with one attempt may have had its effect, so its entry stays.
 */
export function skipsInterruption({ probe, origin, open }: Run, entry: JournalEntry): boolean {
  if (!probe || origin.skips !== "rest" || !isInterruption(entry)) return false;
  const step = open.get(entry.op);
  if (step?.kind !== "step" || step.aborted) return false;
  (isAtMostOnce(step) ? probe.unasked : probe.uninterrupted).add(entry.op);
  return true;
}
