/**
 * Up to release 0.4.0, a timer of "1M" was a minute. The runs that those releases have begun must continue with it.
 */
import { isOperation, readAs } from "../../../runs/format/format.js";
import type { Run } from "../../interpreter/for-code.js";

/**
 * Whether it is certain that release 0.5.0 or a later one has begun the run. Only those note the time in the result of
 * a step. Waits and finished iterations do not tell which release has stored them.
 */
export function hasBegunInThisRelease({ isReplay, origin: { data, registered } }: Run): boolean {
  if (Object.values(data.loops ?? {}).some(({ n }) => n > 0)) return false;
  const first = data.journal.find(({ op }) => isOperation(op));
  if (first === undefined) return ![...registered.keys()].some(isOperation);
  return readAs(first, "step") !== undefined && first.now !== undefined && !isReplay;
}
