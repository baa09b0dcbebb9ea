/**
 * Finds operations of corrected code that conflict with work from the time of the bug, although no entry of the journal
 * shows that work. Such a conflict pauses the run.
 */
import { readAs } from "../../runs/format/format.js";
import { mayDifferAfterBug } from "../../runs/format/key-owners.js";
import type { Operation } from "../../runs/format/operation.js";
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
  return steps.find((step) => readAs(step, "step")?.result && (step !== own || step?.is !== is))?.is;
}

/**
 * The ID of a child follows from its position. So if a dropped `catch` has started a child of the same name there, the
 * code would get the result of that child, and its own would never start.
 * @param input the fingerprint of the input of the new child
 */
export function droppedNamesakeAt(
  { data }: Run,
  { op, is }: Named,
  input: string | undefined,
): { readonly recorded: string; readonly advice: string } | undefined {
  const owner = data.keyOwners?.[op];
  if (owner?.is !== is || !mayDifferAfterBug(owner, { op, is, input })) return undefined;
  const why = "A catch or finally has started that child after a bug, perhaps with another input";
  const advice = `${why}. In a new version, move this start into a scope or an asyncio task, so that it gets its own ID`;
  return { recorded: `${is} (dropped)`, advice };
}
