/**
 * The arithmetic of a gate: how much may pass now, and when more may.
 */
import type { Bound, Gate } from "../../protocol/limits.js";

type Starts = NonNullable<Gate["starts"]>;
type Counted = Pick<Gate, "bound" | "used" | "starts" | "isWeighed">;

/** A higher rate of runs is spread over parts of its period. */
const burstMax = 100;
/** Times of starts that a gate remembers. Beyond it, some count as if they had come with the next one. */
const startsMax = 24;

/** Without a limit the count is Infinity. */
export function boundIn({ bound, isWeighed }: Counted): { readonly count: number; readonly periodMs: number } {
  const { count, periodMs = 0 }: Bound = bound;
  if (count === null) return { count: Infinity, periodMs: 0 };
  const parts = isWeighed || periodMs === 0 ? 1 : Math.max(1, Math.ceil(count / burstMax));
  return { count: Math.floor(count / parts), periodMs: Math.ceil(periodMs / parts) };
}

/** The starts that still count. */
export function recent(gate: Counted, nowMs: number): Starts {
  const { periodMs } = boundIn(gate);
  return (gate.starts ?? []).filter(([atMs]) => atMs + periodMs > nowMs);
}

export function roomIn(gate: Counted, nowMs: number): number {
  return boundIn(gate).count - gate.used - recent(gate, nowMs).reduce((sum, [, weight]) => sum + weight, 0);
}

/** When a run with this weight fits. One that is heavier than the limit needs all of it. Infinity: a permit must end first. */
export function fitsAt(gate: Counted, weight: number, nowMs: number): number {
  const { count, periodMs } = boundIn(gate);
  let lacking = Math.max(1, Math.min(weight, count)) - roomIn(gate, nowMs);
  if (lacking <= 0) return nowMs;
  for (const [atMs, started] of recent(gate, nowMs)) if ((lacking -= started) <= 0) return atMs + periodMs;
  return Infinity;
}

/** When no start counts any more. */
export function forgetsAt(gate: Counted): number {
  return (gate.starts?.at(-1)?.[0] ?? -Infinity) + boundIn(gate).periodMs;
}

/** A start never moves to an earlier time, so the rate holds. The merge that delays least is chosen. */
export function withStart(starts: Starts = [], start: Starts[number]): Starts {
  const all = [...starts, start].sort(([one], [other]) => one - other);
  const delays = all.map(([atMs, weight], n) => ((all[n + 1]?.[0] ?? Infinity) - atMs) * weight);
  const least = Math.min(...delays);
  if (all.length <= startsMax && least > 0) return all;
  const n = delays.indexOf(least);
  const [[, weight], [atMs, more]] = all.slice(n) as [Starts[number], Starts[number]];
  return all.toSpliced(n, 2, [atMs, weight + more]);
}
