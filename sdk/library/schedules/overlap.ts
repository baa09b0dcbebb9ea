/**
 * Decides what a schedule does about its earlier runs when the next one is due.
 *
 * Pure: runs.ts finds out how the runs stand.
 */
import type { Timetable } from "./timetable.js";

/** A run that a schedule has started or queued. */
export interface Run {
  readonly id: string;
  /** ID of the process that holds it back until the earlier runs have ended. */
  readonly holder?: string;
  /** It is no run, but stands for the forgotten runs whose IDs begin with this: see `forgottenRuns` in runs.ts. */
  readonly prefix?: string;
}

/** `held`: its holder has not started it. `failed` and `over`: a repair can open it again. `gone`: it will never be open. */
export type Standing = "held" | "open" | "failed" | "over" | "gone";

export interface Seen extends Run {
  readonly standing: Standing;
}

export interface Decision {
  readonly next: "start" | "hold" | "skip";
  /** The earlier runs that have not ended, the oldest first. */
  readonly alive: readonly Seen[];
  readonly cancel: readonly Seen[];
}

/** The most runs that a schedule watches. Only `allow` has more than a few that are alive. */
const aliveMax = 30;
const failedMax = 20;
/** Nearly every schedule has this many, and looks at each of them before each start. */
const overMax = 10;
/** The length at which `allow` shortens its list of runs. */
export const listedMax = aliveMax + failedMax + overMax + 20;

export function isAlive({ standing }: Seen): boolean {
  return standing === "held" || standing === "open";
}

/** @param earlier the oldest first */
export function decide(overlap: Timetable["overlap"] = "skip", earlier: readonly Seen[]): Decision {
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
export function watched(runs: readonly Seen[]): Run[] {
  const failed = runs.filter(({ standing }) => standing === "failed").slice(-failedMax);
  const over = runs.filter(({ standing }) => standing === "over").slice(-overMax);
  const kept = new Set([...failed, ...over, ...runs.filter(isAlive).slice(-aliveMax)]);
  return runs
    .filter((run) => kept.has(run))
    .map(({ id, holder, standing }) => (holder === undefined || standing === "failed" ? { id } : { id, holder }));
}
