/**
 * The choice `timely`: a select that begins after one of its deadlines ends as if it had waited all the time.
 */

import type { Case, Choice, ChoiceSpec } from "../types.ts";

/**
 * Stores `timely` as `random`. A select that waits gets its events in the order of the log, so it needs nothing more.
 */
export function storedChoice(choice: ChoiceSpec): Choice {
  return choice === "timely" ? "random" : choice;
}

/**
 * The cases that were ready by the first overdue deadline, or else the timers with that deadline.
 * @param ready the positions of the cases that are ready now
 * @param sinceMs when a channel became ready. Without a time it counts as early, so that no value is missed
 */
export function inTime(
  cases: readonly Case[],
  ready: readonly number[],
  sinceMs: (one: Case) => number | undefined,
): readonly number[] {
  const deadlines = cases.map((one) => (one.op === "time" ? one.deadlineMs : Infinity));
  const dueMs = Math.min(...ready.map((at) => deadlines[at] ?? Infinity));
  if (dueMs === Infinity) return ready;
  const isEarly = (one: Case | undefined) =>
    (one?.op === "recv" || one?.op === "send") && Math.max(sinceMs(one) ?? 0, one.notBeforeMs ?? 0) <= dueMs;
  const early = ready.filter((at) => isEarly(cases[at]));
  return early.length > 0 ? early : ready.filter((at) => deadlines[at] === dueMs);
}
