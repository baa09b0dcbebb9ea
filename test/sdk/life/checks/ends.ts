/**
 * Invariant 4, and the retries of invariant 8: each run that has ended had a reason to end in this way.
 */
import type { News } from "../follow.js";
import { graceMs, type Model, type Run, type Violation } from "../model.js";
import type { Slot } from "../values.js";
import { fits, mayUse, rivalsOf, totalWeight, weightOf } from "./load.js";

export function* checkEnds(model: Model, { ended }: News): Iterable<Violation> {
  for (const run of ended) {
    const { name, status, errorCode = "no code" } = run;
    if (status === "cancelled") yield* checkCancelled(model, run);
    if (status === "failed" && errorCode === "timeout") yield* checkTimedOut(model, run);
    else if (status === "failed") yield* checkRepeated(model, run);
    if (!mayEnd(model, run)) yield { rule: "ended", run, text: `${name} is ${status} (${errorCode}) without a reason` };
  }
}

function mayEnd(model: Model, run: Run): boolean {
  if (run.status === "terminated") return run.isTerminated === true;
  if (run.status === "completed") return run.steps.has("end") || run.hasPast;
  if (run.status !== "failed" || run.errorCode === "timeout") return true;
  return run.hasFailedStep === true || hasLostChild(model, run);
}

/** The child may have been retried since. */
function hasLostChild(model: Model, { id, job }: Run): boolean {
  const children = model.runs.filter((run) => run.parent === id && run.job.n === job.n);
  return children.some(({ endedMs, status }) => endedMs !== undefined && status !== "completed");
}

function* checkTimedOut(model: Model, run: Run): Iterable<Violation> {
  if (run.createdMs + run.timeoutMs <= (run.endedMs as number) || hasLostChild(model, run)) return;
  yield { rule: "timeout", run, text: `${run.name} has timed out before its time was over` };
}

/** A retried run fails again only after it has repeated the work that its dry run has listed. */
function* checkRepeated(model: Model, run: Run): Iterable<Violation> {
  // A child that was retried by itself, and is still open, is only awaited.
  const hasRunSince = ({ sinceMs, endedMs = Infinity }: Run) => sinceMs >= run.sinceMs || endedMs > run.sinceMs;
  const isRepeated = (work: string) =>
    run.steps.has(work) || model.runs.some((child) => child.id === work && hasRunSince(child));
  for (const work of run.repeats.filter((one) => !isRepeated(one)))
    yield { rule: "not repeated", run, text: `${run.name} has failed again, and its retry has not repeated ${work}` };
}

function* checkCancelled(model: Model, run: Run): Iterable<Violation> {
  if (run.cancelledMs !== undefined || mayFollowParent(model, run)) return;
  const slots = model.slotsOf(run).filter(({ limit }) => limit.full);
  if (slots.some((slot) => slot.limit.full === "replace" && mayBeReplaced(model, run, slot))) return;
  if (!slots.some((slot) => slot.limit.full === "drop" && mayBeDropped(model, run, slot)))
    yield { rule: "cancelled", run, text: `${run.name} is cancelled, and no request or limit allows that` };
  else if (run.steps.has("charge")) yield { rule: "effect", run, text: `${run.name} was dropped after it had begun` };
}

/** A parent that is interrupted cancels the child that it awaits. The test does not see when a limit replaces the parent. */
function mayFollowParent(model: Model, child: Run): boolean {
  const parents = model.runs.filter(({ id, job }) => id === child.parent && job.n === child.job.n);
  return parents.some(
    (parent) =>
      Math.min(parent.cancelledMs ?? Infinity, parent.createdMs + parent.timeoutMs) <= model.nowMs ||
      model.slotsOf(parent).some(({ limit }) => limit.full === "replace"),
  );
}

/** A run with a past only waits, and a stopped limit drops nothing. */
function mayBeDropped(model: Model, run: Run, slot: Slot): boolean {
  const span = { fromMs: run.sinceMs - graceMs, toMs: run.endedMs as number };
  const rivals = rivalsOf(model, run, slot).filter((other) => mayUse(other, slot, span));
  const [load, weight] = [totalWeight(rivals, slot), weightOf(run, slot)];
  return !run.hasPast && model.values.during(slot, span).some((value) => value > 0 && !fits({ load, weight, value }));
}

/** The limit keeps its youngest runs. Only a new run replaces others, and only at a limit that is not stopped. */
function mayBeReplaced(model: Model, run: Run, slot: Slot): boolean {
  const toMs = run.endedMs as number;
  const younger = rivalsOf(model, run, slot).filter(
    (other) => other.createdMs >= run.createdMs && mayUse(other, slot, { fromMs: run.sinceMs, toMs }),
  );
  const valuesAt = ({ sinceMs }: Run) => model.values.during(slot, { fromMs: sinceMs - graceMs, toMs });
  return younger.some(
    (other) => !other.hasPast && valuesAt(other).some((value) => 0 < value && value <= younger.length),
  );
}
