/**
 * The holds of the engine, as the API shows them.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { HoldOut } from "../../protocol/http/holds.ts";
import type { Hold } from "../../select/leases/pending.ts";

export function holdsOut(holds: readonly Hold[]): HoldOut[] {
  return holds.map(({ scope, sinceMs, reason, isOfRestore }) =>
    present({ Scope: scope, Since: Math.floor(sinceMs), Reason: reason, Restored: isOfRestore }),
  );
}
