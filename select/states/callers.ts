/**
 * Keeps a failed or cancelled state as long as its callers. The retry of a run continues such runs below it. If one of them were
 * deleted, it could only start again, and would repeat its finished steps with new idempotency keys.
 *
 * A caller owns the result channel of its child, which leads the search upwards.
 */

import { cancelledLabel, isSchedule, resultChannel } from "../../protocol/frozen/names.ts";
import { isOwner, openChan } from "../channels/chan.ts";
import { owes } from "./debt.ts";
import { peekState } from "./draft.ts";
import { dueOf } from "../keys.ts";
import type { Txn } from "../txn.ts";
import type { State, StateId } from "../types.ts";

/** One search reads at most this many states. */
const callersMax = 16;

/**
 * The time until which a caller can still need this state. It is Infinity while a caller is open or has a failed
 * compensation, and 0 if no retry continues the state or it has no caller.
 */
export function neededUntilMs(txn: Txn, id: StateId, seen = new Set([id])): number {
  const state = peekState(txn, id);
  if (state === undefined || !mayContinue(state)) return 0;
  const chan = openChan(txn, resultChannel(id));
  let lastMs = 0;
  for (const owner of chan.owners) {
    if (seen.size >= callersMax) break;
    if (seen.has(owner.state) || owner.isEarlier || !isOwner(txn, chan.id, owner)) continue;
    // A schedule remembers its failed runs for as long as it exists, but nobody retries a schedule.
    if (isSchedule(owner.state)) continue;
    seen.add(owner.state);
    const keptMs = Math.max(removalMs(txn, owner.state), neededUntilMs(txn, owner.state, seen));
    // A loop gives up the results of a finished iteration, so an endless run does not collect its failed children.
    lastMs = Math.max(lastMs, Math.min(keptMs, owner.untilMs ?? Infinity));
  }
  return lastMs;
}

/** Whether the retry of a caller would continue this state. */
export function mayContinue({
  status,
  labels,
}: {
  readonly status: State["status"];
  readonly labels?: State["labels"] | undefined;
}): boolean {
  return status === "failed" || (status === "done" && labels?.includes(cancelledLabel) === true);
}

function removalMs(txn: Txn, id: StateId): number {
  const state = peekState(txn, id);
  return state?.retainKey === undefined || owes(state) ? Infinity : dueOf(state.retainKey);
}
