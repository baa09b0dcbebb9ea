/**
 * Refuses a timer of workflow code such as "1M", which could mean a minute or a month.
 */
import { ambiguityOf } from "../../protocol/duration.js";
import type { Duration } from "../values/duration.js";
import { hasBegunInThisRelease } from "./earlier/durations.js";
import type { Instance } from "./instance.js";

/** @throws RangeError, unless the run may already depend on such a timer: see earlier/durations.ts */
export function checkTimer({ run, settings }: Instance, duration: Duration | undefined): void {
  const ambiguity = ambiguityOf(duration);
  if (ambiguity === undefined) return;
  if (hasBegunInThisRelease(run)) throw new RangeError(ambiguity);
  settings.warn(`${run.origin.workflow.name}: ${ambiguity}. Runs that have begun still wait for minutes`);
}
