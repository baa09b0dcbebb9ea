/**
 * The holds of the engine, as the API shows them.
 */
import { present } from "../../protocol/frozen/present.js";
import type { HoldOut } from "../../protocol/holds.js";
import { holdOf, type Hold } from "../../select/leases/pending.js";

export function holdOut({ scope, sinceMs, reason, isOfRestore }: Hold): HoldOut {
  return present({ Scope: scope, Since: Math.floor(sinceMs), Reason: reason, Restored: isOfRestore });
}

/** The widest hold of a state. */
export function holdOutOf(holds: readonly Hold[], id: string): HoldOut | undefined {
  const hold = holdOf(holds, id);
  return hold && holdOut(hold);
}
