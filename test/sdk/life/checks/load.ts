/**
 * How much of a limit runs use. The test does not see when the cluster gives a place, so it has a lower and an upper bound.
 */
import type { Model, Run } from "../model.js";
import { limitId } from "../story.js";
import type { Slot, Span } from "../values.js";

export function slotName({ limit, tenant }: Slot): string {
  return tenant === undefined ? limitId(limit) : `${limitId(limit)} ${tenant}`;
}

export function weightOf({ job }: Run, { limit }: Slot): number {
  return limit.isWeighed ? (job.weight ?? 1) : 1;
}

/** The other runs that need the slot, or have needed it. */
export function rivalsOf(model: Model, run: Run, slot: Slot): Run[] {
  const name = slotName(slot);
  return model.runs.filter((other) => other !== run && model.slotsOf(other).some((one) => slotName(one) === name));
}

export function totalWeight(runs: readonly Run[], slot: Slot): number {
  return runs.reduce((sum, run) => sum + weightOf(run, slot), 0);
}

/** A run that is heavier than the limit starts alone. */
export function fits({ load, weight, value }: Record<"load" | "weight" | "value", number>): boolean {
  return value > 0 && (load === 0 || load + weight <= value);
}

/** The code of a run with a past is also replayed to hear of an interruption. It needs no place for that. */
export function hasSurelyBegun(run: Run): boolean {
  return run.beganMs !== undefined && (run.steps.size > 0 || (run.endedMs === undefined && run.status === "waiting"));
}

/** Whether the run certainly counts for the slot at this time. */
export function surelyUses(run: Run, { limit }: Slot, atMs: number): boolean {
  const { beganMs = Infinity, lastStepMs = Infinity } = run;
  // A late lock can move the time that lists show as its end.
  const endedMs = Math.min(run.endedMs ?? Infinity, lastStepMs);
  const untilMs = limit.periodSeconds === undefined ? endedMs : beganMs + limit.periodSeconds * 1000;
  return hasSurelyBegun(run) && beganMs <= atMs && atMs < untilMs;
}

/** Whether the run may have stood in the queue of the slot, or counted for it, at some time of the span. */
export function mayUse(run: Run, { limit }: Slot, { fromMs, toMs }: Span): boolean {
  const { sinceMs, chargedMs, endedMs = Infinity } = run;
  const untilMs = limit.periodSeconds === undefined ? endedMs : (chargedMs ?? endedMs) + limit.periodSeconds * 1000;
  return sinceMs <= toMs && fromMs <= untilMs;
}

/** It is open, and has not begun. */
export function isWaiting({ beganMs, endedMs, status }: Run): boolean {
  return beganMs === undefined && endedMs === undefined && status !== "paused";
}
