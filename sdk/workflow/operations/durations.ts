/**
 * Refuses a timer of workflow code such as "1M", which could mean a minute or a month.
 */
import { ambiguityOf } from "../../../protocol/duration.js";
import type { Duration } from "../../values/duration.js";
import { hasQuirk } from "../../interpreter/for-code.js";
import type { Instance } from "../replay/instance.js";

/** @throws RangeError, unless the run may already depend on such a timer */
export function checkTimer({ run, settings }: Instance, duration: Duration | undefined): void {
  const ambiguity = ambiguityOf(duration);
  if (ambiguity === undefined) return;
  if (!hasQuirk(run, "minutes")) throw new RangeError(ambiguity);
  settings.warn(`${run.origin.workflow.name}: ${ambiguity}. Runs that have begun still wait for minutes`);
}
