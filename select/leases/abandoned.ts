/**
 * A client keeps the place of a take in a state `slct.holder/…`, and deletes it when it frees the place. If the client dies,
 * the end of the lease pauses that state. Nobody continues it, so retention removes it like a state that has ended.
 */

import { splitId } from "../../protocol/frozen/names.ts";
import type { State } from "../types.ts";

/** Whether the state is such a holder without a lease. */
export function isAbandonedHolder({
  id,
  paused,
  lock,
}: Pick<State, "id"> & { paused?: unknown; lock?: unknown }): boolean {
  return paused !== undefined && lock === undefined && splitId(id).id.startsWith("slct.holder/");
}
