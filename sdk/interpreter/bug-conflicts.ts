/**
 * Finds operations of corrected code that conflict with work from the time of the bug, although no entry of the journal
 * shows that work. Such a conflict pauses the run.
 */
import { readAs } from "../../runs/format/format.js";
import type { Operation } from "../../runs/format/operation.js";
import type { JournalEntry } from "../../runs/format/run.js";
import type { Named } from "./open.js";
import type { Run } from "./run.js";

/** These operations have others inside them. */
export const branchKinds: readonly Operation["kind"][] = ["go", "scope", "map", "loop"];

/**
 * The label of a step that has completed right before the bug, if the code now asks for something else in its place.
 * That work would take the idempotency key of the step, and the step would execute again at a later position.
 */
export function finishedStepAt({ origin, durable }: Run, { op, is }: Named, { kind }: Operation): string | undefined {
  if (!origin.data.threw) return undefined;
  const own = durable.ended.get(op);
  // A replay that throws in place of the bug looks for such a branch itself: see way-out.ts.
  const mayHideBranch = own === undefined && !branchKinds.includes(kind) && !origin.findsWayOut && !origin.repeatsBug;
  const steps = mayHideBranch ? [...durable.ended.values()].filter((one) => one.op.startsWith(`${op}.`)) : [own];
  // A retry that only compensates aborts a step whose result the code has not seen, so nothing can repeat it.
  const isFinished = (step: JournalEntry | undefined) =>
    readAs(step, "step")?.result && !(step?.isUnseen && origin.data.retried?.isOwed);
  return steps.find((step) => isFinished(step) && (step !== own || step?.is !== is))?.is;
}
