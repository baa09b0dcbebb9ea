/**
 * Invariants 1 and 3: limits hold, they hold up no run without a reason, and runs pass them in their order.
 */
import type { News } from "../follow.js";
import { graceMs, type Model, type Run, type Violation } from "../model.js";
import { isFromOutside, type Limit } from "../story.js";
import type { Slot } from "../values.js";
import { fits, hasSurelyBegun, isWaiting, mayUse, rivalsOf, slotName, surelyUses } from "./load.js";
import { totalWeight, weightOf } from "./load.js";

/** A run may still begin under a value that has changed so long ago, unless a fault has delayed the change. */
const staleMs = 1000;

export function* checkLimits(model: Model, { begun }: News): Iterable<Violation> {
  for (const [at, run] of begun.entries()) if (hasSurelyBegun(run)) yield* checkRoom(model, run, begun.slice(at));
  if (!model.isCalm) return;
  const waiting = model.runs.filter(isWaiting);
  // A paused run leaves its queue only when its turn comes, and until then a heavy one holds up lighter ones.
  const paused = model.runs.filter(({ status, beganMs }) => status === "paused" && beganMs === undefined);
  const heavy = paused.filter((run) => model.slotsOf(run).some((slot) => weightOf(run, slot) > 1));
  const blocked = blockedAmong(model, [...waiting, ...heavy]);
  for (const run of waiting.filter(({ sinceMs }) => model.isPast(sinceMs))) {
    if (!blocked.has(run)) yield { rule: "waits", run, text: `${run.name} waits, although its limits have room` };
    yield* checkFull(model, run);
    yield* checkOrder(model, run);
  }
}

/** @param later runs that began after it. One may have got its place in the same millisecond, and has a check of its own */
function* checkRoom(model: Model, run: Run, later: readonly Run[]): Iterable<Violation> {
  const atMs = run.beganMs as number;
  const recentMs = atMs - (model.upsetMs + graceMs >= atMs ? graceMs : staleMs);
  const fromMs = Math.min(recentMs, (run.pausedInLeaseMs ?? Infinity) - graceMs);
  for (const slot of model.slotsOf(run)) {
    const holders = rivalsOf(model, run, slot).filter(
      (other) => !later.includes(other) && surelyUses(other, slot, atMs),
    );
    const value = Math.max(...model.values.during(slot, { fromMs, toMs: atMs }));
    if (fits({ load: totalWeight(holders, slot), weight: weightOf(run, slot), value })) continue;
    const names = holders.map(({ name }) => name).join(", ") || "no run";
    yield {
      rule: "exceeded",
      run,
      text: `${run.name} began while ${slotName(slot)} was ${value} and counted ${names}`,
    };
  }
}

/**
 * The runs that have a reason to wait, each with the slots at which it may stand or have a claim. A run passes the limits with
 * keys first. So while one of those holds it up, it is in nobody's way at the others.
 */
function blockedAmong(model: Model, waiting: readonly Run[]): Map<Run, readonly string[]> {
  const blocked = new Map<Run, readonly string[]>();
  const full = new Map(waiting.map((run) => [run, model.slotsOf(run).filter((slot) => mayBeFull(model, run, slot))]));
  const claims = () => [...blocked.values()].flat().length;
  for (let before = -1; before < claims();) {
    before = claims();
    for (const run of waiting) {
      const taken = [...blocked].flatMap(([other, names]) => (other === run ? [] : names));
      const slots = model.slotsOf(run);
      const closed = [...(full.get(run) ?? []), ...slots.filter((slot) => taken.includes(slotName(slot)))];
      const mayHavePassedKeys = closed.some(({ limit }) => !limit.isKeyed);
      const reached = slots.filter(({ limit }) => limit.isKeyed || mayHavePassedKeys);
      if (closed.length > 0) blocked.set(run, reached.map(slotName));
    }
  }
  return blocked;
}

/** A paused run that has not begun blocks nobody, but it may have spent its place at a rate, and then waits for that itself. */
function mayBeFull(model: Model, run: Run, slot: Slot): boolean {
  const span = { fromMs: model.nowMs - graceMs, toMs: model.nowMs };
  const mayHold = (other: Run) =>
    other.beganMs !== undefined ||
    other.endedMs !== undefined ||
    (other.pausedMs !== undefined && slot.limit.periodSeconds !== undefined);
  const rivals = [...rivalsOf(model, run, slot), run].filter(mayHold);
  const isFull = (limit: Limit) => {
    const holders = rivals.filter((other) => mayUse(other, { ...slot, limit }, span));
    return !fits({ load: totalWeight(holders, slot), weight: weightOf(run, slot), value: limit.value });
  };
  const limits = model.values.during(slot, span).map((value) => ({ ...slot.limit, value }));
  return limits.some((limit) => isFull(limit) || isFull(partOf(limit)));
}

/** A rate above 100 without weights is spread over equal parts of its period. */
function partOf(limit: Limit): Limit {
  const { value, periodSeconds, isWeighed } = limit;
  const parts = Math.ceil(value / 100);
  if (periodSeconds === undefined || isWeighed || parts < 2) return limit;
  return { ...limit, value: Math.floor(value / parts), periodSeconds: periodSeconds / parts };
}

/** A new run whose only limit drops or replaces does not wait, unless the limit was stopped or changed. */
function* checkFull(model: Model, run: Run): Iterable<Violation> {
  const [slot, ...others] = model.slotsOf(run);
  if (!slot?.limit.full || others.length > 0 || run.hasPast) return;
  // A limit that has let a run pass before its pause does not drop it afterwards.
  if (run.pausedMs !== undefined) return;
  const values = model.values.during(slot, { fromMs: run.sinceMs - graceMs, toMs: model.nowMs });
  if (values.includes(0) || new Set(values).size > 1) return;
  const isExcuse = (other: Run) => other.endedMs === undefined && (other.hasPast || other.mayPause === true);
  const isRecent = (other: Run) => !model.isPast(other.sinceMs) || !model.isPast(other.endedMs ?? 0);
  if (rivalsOf(model, run, slot).some((other) => isExcuse(other) || isRecent(other))) return;
  yield { rule: "not full", run, text: `${run.name} waits at ${slotName(slot)}, which should ${slot.limit.full}` };
}

/** A node reads a key before the schema converts it. The run then takes again, and only its first queue counts its age. */
function mayQueueTwice(model: Model, run: Run): boolean {
  const isConverted = isFromOutside(run.way) && model.setting.definitions[run.workflow]?.hasSchema === true;
  const limits = model.slotsOf(run).map(({ limit }) => limit);
  return isConverted && limits.length > 1 && limits.some(({ isKeyed, hasFields }) => isKeyed && hasFields);
}

/** No run with the same needs has overtaken this one, which still waits. */
function* checkOrder(model: Model, run: Run): Iterable<Violation> {
  const needsOf = (one: Run) => model.slotsOf(one).map(slotName).join();
  if (run.hasPast || mayQueueTwice(model, run)) return;
  // A start from outside may come without a take. Then the run has its place in the queue only when a worker has seen it.
  const arrivedMs = isFromOutside(run.way) && !run.hasCalmStart ? (run.queuedMs ?? Infinity) : run.createdMs;
  for (const other of model.runs) {
    if (other.beganMs === undefined || other.hasPast || needsOf(other) !== needsOf(run)) continue;
    const haveBothWaited = Math.max(run.queuedMs ?? Infinity, other.queuedMs ?? Infinity) < other.beganMs;
    if (other.createdMs <= arrivedMs && !haveBothWaited) continue;
    if (other.beganMs <= (run.pausedMs ?? -Infinity) + graceMs) continue;
    const text = `${other.name} began before ${run.name}`;
    if (run.shownPriority > other.shownPriority)
      yield { rule: "by priority", run, other, text: `${text}, which has a higher priority` };
    if (run.shownPriority === other.shownPriority && arrivedMs < other.createdMs)
      yield { rule: "by age", run, other, text: `${text}, which is older` };
  }
}
