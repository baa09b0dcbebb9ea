/**
 * The arithmetic of a limit: how much may pass now, and when more may.
 */
import type { Bound } from "../types.js";
import type { Starts } from "./types.js";

/** A higher rate is spread over parts of its period. */
const burstMax = 100;
/** Times of starts in one list. Beyond it, some count as if they had come with the next one. */
const startsMax = 32;

export interface Load {
  /** Counts until it is given back. */
  readonly used: number;
  /** Each counts for one period. */
  readonly starts: Starts;
}

/** When this weight fits. One that is heavier than the limit needs all of it. Infinity: a place must be given back first. */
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

/** A start never moves to an earlier time, so the rate holds. If two must merge, those that delay least are chosen. */
export function withStart(starts: Starts, start: Starts[number]): Starts {
  const all = [...starts, start].sort(([one], [other]) => one - other);
  const delays = all.map(([atMs, weight], at) => ((all[at + 1]?.[0] ?? Infinity) - atMs) * weight);
  const least = Math.min(...delays);
  if (all.length <= startsMax && least > 0) return all;
  const at = delays.indexOf(least);
  const [[, weight], [laterMs, laterWeight]] = all.slice(at) as [Starts[number], Starts[number]];
  return all.toSpliced(at, 2, [laterMs, weight + laterWeight]);
}
