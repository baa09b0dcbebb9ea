/** Durations of the SDK: a number is milliseconds, and a string is read as the API reads it. */
import { adviceFor, ambiguityOf, parseDuration } from "../../protocol/duration.ts";

/** Milliseconds, or a number with a unit, or several: ms, s, m, h, d, w, or the word. */
export type Duration = number | string;

/**
 * Converts a duration to whole milliseconds.
 * @throws RangeError for a duration that is negative, infinite or invalid
 */
export function durationMs(duration: Duration): number {
  const ms = typeof duration === "number" ? duration : (parseDuration(duration) ?? NaN);
  if (!Number.isFinite(ms) || ms < 0) {
    const given = typeof duration === "string" ? JSON.stringify(duration) : String(duration);
    const advice = adviceFor(duration);
    throw new RangeError(`not a duration: ${given}${advice === undefined ? "" : `. ${advice}`}`);
  }
  return Math.round(ms);
}

/**
 * Refuses a duration such as "1M". Use this only for a duration that nothing has stored yet.
 *
 * @throws RangeError
 */
export function unambiguous<D extends Duration | undefined>(duration: D): D {
  const ambiguity = ambiguityOf(duration);
  if (ambiguity !== undefined) throw new RangeError(ambiguity);
  return duration;
}

/** The duration of a limit. Infinity means that there is none. @throws RangeError */
export function limitMs(limit: Duration): number {
  return limit === Infinity ? Infinity : durationMs(limit);
}

/** Whether there is a limit. A stored task may have null for Infinity. */
export function isLimit(limit: Duration | null | undefined): limit is Duration {
  return limit !== undefined && limit !== null && limit !== Infinity;
}
