/**
 * Invariants 2, 5 and 6: a run has what its definition promises, ends when it must, and takes its dependents with it.
 */
import { isDeepStrictEqual } from "node:util";
import type { News } from "../follow.js";
import type { Model, Run, Violation } from "../model.js";
import { isFromOutside } from "../story.js";

export function* checkRuns(model: Model, { facts, begun }: News): Iterable<Violation> {
  for (const fact of facts) {
    if (fact.kind === "step" && fact.step === "begin") yield* checkInput(model.find(fact.id), fact.job);
    if (fact.kind !== "pay") continue;
    const run = model.runs.findLast(({ id, job }) => id === fact.caller && job.n === fact.n);
    if (run && (run.endedMs ?? Infinity) < fact.atMs)
      yield { rule: "orphan", run, text: `an activity of ${run.name} ran when that was already ${run.status}` };
  }
  for (const run of [...begun, ...model.open]) yield* checkPriority(run);
  for (const run of model.open) {
    if (run.isTerminated) yield { rule: "goes on", run, text: `${run.name} is ${run.status} after its termination` };
    if (!model.isCalm) continue;
    if (run.status === "paused" && !run.mayPause) yield { rule: "paused", run, text: `${run.name} is paused` };
    yield* checkInterrupted(model, run);
    yield* checkChild(model, run);
  }
}

/** Only a worker adds the definition to a run that was started without it, and no worker gets a paused one. */
function mayLackDefinition({ way, hasCalmStart, status, version }: Run): boolean {
  return isFromOutside(way) && status === "paused" && version === undefined && !hasCalmStart;
}

function* checkInput(run: Run | undefined, input: unknown): Iterable<Violation> {
  if (run === undefined || isDeepStrictEqual(input, run.job)) return;
  yield { rule: "input", run, text: `${run.name} got ${JSON.stringify(input)}, not ${JSON.stringify(run.job)}` };
}

/** A worker may add the priority with its first write, so the check waits for the second step. */
function* checkPriority(run: Run): Iterable<Violation> {
  if (run.chargedMs === undefined || run.shownPriority === run.priority || mayLackDefinition(run)) return;
  yield { rule: "priority", run, text: `${run.name} has the priority ${run.shownPriority}, not ${run.priority}` };
}

function* checkInterrupted(model: Model, run: Run): Iterable<Violation> {
  const isCancelled = model.isPast(run.cancelledMs);
  if (!isCancelled && (!model.isPast(model.interruptedMs(run)) || mayLackDefinition(run))) return;
  const text = `${run.name} is still ${run.status} after its ${isCancelled ? "cancellation" : "timeout"}`;
  if (run.status === "paused") {
    if (!run.isHeldByOperator) yield { rule: "stays paused", run, text };
    return;
  }
  // It waits for its child to hear of the cancellation, and the child has a check of its own.
  const child = model.childOf(run);
  if (child && !model.isPast(child.endedMs)) return;
  yield { rule: isCancelled ? "goes on" : "timeout", run, text };
}

/** The call of the child is the last thing that a parent waits for. */
function* checkChild(model: Model, run: Run): Iterable<Violation> {
  const child = model.childOf(run);
  if (!child || child.sinceMs < run.sinceMs || run.status === "paused" || !model.isPast(run.beganMs)) return;
  if (model.isPast(child.endedMs))
    yield {
      rule: "abandoned",
      run,
      other: child,
      text: `${run.name} waits for ${child.name}, which is ${child.status}`,
    };
}
