/**
 * Estimates for a loop with the mark `unknown`. It has noted neither the time of an iteration, nor what its finished
 * iterations have received, so only the timeline of its run can tell.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { isInboxOf, isPromiseOf } from "../../protocol/names.ts";
import { firedAtOf } from "./format.ts";
import { parseLabel } from "./operation.ts";
import type { JournalEntry, Past, PastEntry, Received } from "./run.ts";

/** The code of such an iteration has seen the time of the last select. */
export function lastSelectMs(past: Past | undefined, loop: string): number {
  return Math.max(0, ...waitsOf(past, loop).map(({ at }) => at));
}

/**
 * What the timeline of the run `id` still shows of the finished iterations of an unknown loop. It has only their last
 * signals, so the count is a lower bound. They count as lost, or a rewind would take later signals for all of them.
 *
 * The timeline shows nothing of a loop in a map, or of a run with `keep: "result"`. If such a loop waits for a signal
 * after its first iteration, it counts as having received one.
 *
 * @param current the operations that the run has now, both open and finished ones
 */
export function estimatedValues(
  id: string,
  past: Past | undefined,
  loop: string,
  current: readonly Pick<JournalEntry, "op" | "is">[],
): Received {
  const waits = waitsOf(past, loop);
  const isInLaterIteration = (op: string) => op.startsWith(`${loop}@`) && !op.startsWith(`${loop}@0.`);
  const waitsForSignal = (label: string) => receivesOf(label).some((chan) => isInboxOf(id, chan));
  if (waits.length === 0 && current.some(({ op, is }) => isInLaterIteration(op) && waitsForSignal(is)))
    return { lostValues: 1 };
  const firedAt = (wait: Wait) => receivesOf(wait.is)[wait.case] ?? "";
  const lostValues = waits.filter((wait) => wait.ok !== false && !wait.closed && isInboxOf(id, firedAt(wait))).length;
  const promises = waits.map(firedAt).filter((chan) => isPromiseOf(id, chan));
  return { ...(lostValues > 0 && { lostValues }), ...(promises.length > 0 && { promises }) };
}

type Wait = Extract<PastEntry, { readonly at: number }>;

function waitsOf(past: Past | undefined, loop: string): Wait[] {
  return (past?.entries ?? []).filter(
    (entry): entry is Wait => entry.op.startsWith(`${loop}@`) && firedAtOf(entry) !== undefined,
  );
}

/** For each case of a select, the channel from which it receives, or an empty string. */
function receivesOf(label: string): string[] {
  const operation = parseLabel(label);
  const cases = operation?.kind === "select" ? operation.cases : [];
  return cases.map(({ Op, Chan }) => (Op === caseOps.recv ? String(Chan) : ""));
}
