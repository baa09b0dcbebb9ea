/**
 * What is left in the state of a run that a worker of 0.2.0 or 0.3.0 has queued at the gate of a limit. The engine has
 * turned that wait into a take.
 */
import { isPassOf, splitId } from "../../protocol/frozen/names.ts";

/** With this select, the run has told its gate its priority. The code must not see it. */
export const prioritySelect = "priority";

/** Whether this place of the run `id` comes from a gate. Such a place is named after a channel of the run. */
export function isPlaceOfGate(id: string, place: string): boolean {
  return isPassOf(splitId(id).id, splitId(place).id);
}
