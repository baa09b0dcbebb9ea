/**
 * The holds of the engine, as the API shows them.
 */
import { present } from "../../protocol/frozen/present.js";
import type { HoldOut } from "../../protocol/http/holds.js";
import type { Hold } from "../../select/leases/pending.js";

export function holdsOut(holds: readonly Hold[]): HoldOut[] {
  return holds.map(({ scope, sinceMs, reason, isOfRestore }) =>
    present({ Scope: scope, Since: Math.floor(sinceMs), Reason: reason, Restored: isOfRestore }),
  );
}
