/**
 * Decides what a schedule does about its earlier runs when the next one is due.
 *
 * This file is pure. runs.ts finds out the standing of each run.
 */
import type { Timetable } from "./timetable.ts";

/** A run that a schedule has started or queued. */
export interface Run {
  readonly id: string;
  /** The ID of the run that holds this one back until the earlier runs have ended. */
  readonly holder?: string;
  /**
   * This entry is no run, but stands for the forgotten runs whose IDs begin with this prefix: see `forgottenRuns` in
   * runs.ts.
   */
  readonly prefix?: string;
}

/**
 * The holder of a `held` run has not started it yet. A repair can open a run again that is `failed` or `over`. A run
 * that is `gone` will never be open.
 */
export type Standing = "held" | "open" | "failed" | "over" | "gone";

export interface RunWithStanding extends Run {
  readonly standing: Standing;
}

export interface Decision {
  readonly next: "start" | "hold" | "skip";
  /** The earlier runs that have not ended, the oldest first. */
  readonly alive: readonly RunWithStanding[];
  readonly cancel: readonly RunWithStanding[];
}

/** The most runs that a schedule watches. Only `allow` has more than a few that are alive. */
const aliveMax = 30;
const failedMax = 20;
/**
 * A schedule watches this many ended runs. The number is small, because nearly every schedule has them all, and looks
 * at each before each start.
 */
const overMax = 10;
/** The length at which `allow` shortens its list of runs. */
export const listedMax = aliveMax + failedMax + overMax + 20;

export function isAlive({ standing }: RunWithStanding): boolean {
  return standing === "held" || standing === "open";
}

/** @param earlier the earlier runs, with the oldest first */
export function decide(overlap: Timetable["overlap"] = "skip", earlier: readonly RunWithStanding[]): Decision {
  const alive = earlier.filter(isAlive);
  if (overlap === "allow" || alive.length === 0) return { next: "start", alive, cancel: [] };
  switch (overlap) {
    case "skip":
      return { next: "skip", alive, cancel: [] };
    case "cancel":
      return { next: "hold", alive, cancel: alive };
    case "queue": {
      // A held run with nothing before it is about to start, and leaves its place in the queue.
      const isFull = alive.slice(1).some(({ standing }) => standing === "held");
      return { next: isFull ? "skip" : "hold", alive, cancel: [] };
    }
  }
}

/** The runs that can still overlap with a later one. */
export function watched(runs: readonly RunWithStanding[]): Run[] {
  const failed = runs.filter(({ standing }) => standing === "failed").slice(-failedMax);
  const over = runs.filter(({ standing }) => standing === "over").slice(-overMax);
  const kept = new Set([...failed, ...over, ...runs.filter(isAlive).slice(-aliveMax)]);
  return runs
    .filter((run) => kept.has(run))
    .map(({ id, holder, standing }) => (holder === undefined || standing === "failed" ? { id } : { id, holder }));
}
