/**
 * Reads the `p` records that builds before 0.1.0 wrote. They hold only the ID of a pending state.
 */
import { keys } from "../keys.js";
import type { PendingRecord } from "../leases/pending.js";
import type { State } from "../types.js";
import type { View } from "../view.js";

/** Finds in the record of the state who takes it. Such a state has no priority. */
export function completePending(view: View, id: string): PendingRecord {
  const state = view.get(keys.state(id)) as State | undefined;
  return { id, taker: state?.callback ? "callback" : "poll" };
}
