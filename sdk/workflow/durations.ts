/**
 * Refuses a timer of workflow code such as "1M". Releases up to 0.4 have read it as a minute, and their runs must continue.
 */
import { ambiguityOf } from "../../protocol/duration.js";
import { isOperation, readAs } from "../../runs/format/format.js";
import type { Run } from "../interpreter/for-code.js";
import type { Duration } from "../values/duration.js";
import type { Instance } from "./instance.js";

/** @throws RangeError, unless an earlier release may have begun the run. Then it only warns */
export function checkTimer({ run, settings }: Instance, duration: Duration | undefined): void {
  const ambiguity = ambiguityOf(duration);
  if (ambiguity === undefined) return;
  if (hasBegunInThisRelease(run)) throw new RangeError(ambiguity);
  settings.warn(`${run.origin.workflow.name}: ${ambiguity}. Runs that have begun still wait for minutes`);
}

/** Only since 0.5 the result of a step has its time. Waits and finished iterations do not tell which release has stored them. */
function hasBegunInThisRelease({ isReplay, origin: { data, registered } }: Run): boolean {
  if (Object.values(data.loops ?? {}).some(({ n }) => n > 0)) return false;
  const first = data.journal.find(({ op }) => isOperation(op));
  if (first === undefined) return ![...registered.keys()].some(isOperation);
  return readAs(first, "step") !== undefined && first.now !== undefined && !isReplay;
}
