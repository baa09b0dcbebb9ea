/**
 * The `durationMs` that programs call. The SDK itself uses the one of values/duration.ts, because a stored "1M" is a minute.
 */
import { durationMs as msOf, unambiguous, type Duration } from "../values/duration.ts";

/**
 * Converts a duration to whole milliseconds. A string has the units `ms`, `s`, `m`, `h`, `d` and `w`, or their words.
 * @throws RangeError for a duration that is negative, infinite or invalid
 */
export function durationMs(duration: Duration): number {
  return msOf(unambiguous(duration));
}
