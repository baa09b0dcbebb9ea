/**
 * The `durationMs` that programs call. The SDK itself uses the one of values/duration.ts, because it has warned of its options already.
 */
import { ambiguityOf } from "../../protocol/duration.js";
import { durationMs as msOf, type Duration } from "../values/duration.js";
import { printWarning } from "./checks.js";

/**
 * Converts a duration to whole milliseconds.
 * @throws RangeError for a duration that is negative, infinite or invalid
 * @remarks
 * A string has the units `ms`, `s`, `m`, `h`, `d` and `w`, or their words. A timer of `"1M"` throws, because it could
 * mean a minute or a month.
 */
export function durationMs(duration: Duration): number {
  const ambiguity = ambiguityOf(duration);
  if (ambiguity !== undefined) printWarning(`durationMs counts minutes: ${ambiguity}`);
  return msOf(duration);
}
