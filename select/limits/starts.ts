/**
 * The arithmetic of a limit: how much may pass now, and when more may.
 */
import type { Bound } from "../types.ts";
import type { Starts } from "./types.ts";

/** A rate with a higher count is spread over parts of its period, so that its runs do not all start at once. */
const burstMax = 100;
/**
 * A list holds at most this many times of starts. Beyond that, some starts count as if they had come with the next one.
 */
const startsMax = 32;

export interface Load {
  /** The weight of places and claims, which counts until they are released. */
  readonly used: number;
  /** Each start counts for one period. */
  readonly starts: Starts;
}

/**
 * The time at which this weight fits into the bound, or Infinity if a place must be released first. A weight that
 * exceeds the limit needs the whole limit.
 */
export function fitsAt(bound: Bound, load: Load, { weight, nowMs }: { weight: number; nowMs: number }): number {
  const { count, periodMs = 0 } = bound;
  if (count === null) return nowMs;
  const starts = recent(load.starts, bound, nowMs);
  const counted = starts.reduce((sum, [, started]) => sum + started, load.used);
  let lacking = counted + Math.max(1, Math.min(weight, count)) - count;
  if (lacking <= 0) return nowMs;
  for (const [atMs, started] of starts) {
    lacking -= started;
    if (lacking <= 0) return atMs + periodMs;
  }
  return Infinity;
}

/** The starts that still count. */
export function recent(starts: Starts, { periodMs = 0 }: Bound, nowMs: number): Starts {
  return starts.filter(([atMs]) => atMs + periodMs > nowMs);
}

/** The bound for a part of the period: 1,000 a second are 100 in each 100 ms. Undefined if the rate needs no spreading. */
export function spreadOf({ count, periodMs }: Bound): Bound | undefined {
  if (count === null || periodMs === undefined || count <= burstMax) return undefined;
  const parts = Math.ceil(count / burstMax);
  return { count: Math.floor(count / parts), periodMs: Math.ceil(periodMs / parts) };
}

/**
 * Adds a start. If the list gets too long, one start merges into the next: the one that this delays least. A start
 * never moves to an earlier time, so the rate is never exceeded.
 */
export function withStart(starts: Starts, start: Starts[number]): Starts {
  const all = [...starts, start].sort(([one], [other]) => one - other);
  const delays = all.map(([atMs, weight], at) => ((all[at + 1]?.[0] ?? Infinity) - atMs) * weight);
  const least = Math.min(...delays);
  if (all.length <= startsMax && least > 0) return all;
  const at = delays.indexOf(least);
  const [[, weight], [laterMs, laterWeight]] = all.slice(at) as [Starts[number], Starts[number]];
  return all.toSpliced(at, 2, [laterMs, weight + laterWeight]);
}
