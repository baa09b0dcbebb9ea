/**
 * Takes in the code of a paused run leave their queues, because the run would keep a place that it cannot use. After a
 * resume they return with the age of the run, so the run keeps its turn.
 */
import type { Draft } from "../states/draft.ts";
import { keys } from "../keys.ts";
import type { Txn } from "../txn.ts";
import type { Select, Take } from "../types.ts";

/** Workers use this prefix for the places of a take in the code of a run, unlike for the limits of its definition. */
const placePrefix = "take.";

export function isInCode({ as, notBeforeMs }: Take): boolean {
  return as?.startsWith(placePrefix) === true && notBeforeMs === undefined;
}

/** The take of a suspended offer is in no queue, and arrives again with its offer. */
function waitsInCode({ cases, result, offered }: Select): boolean {
  return !result && offered?.suspendedMs === undefined && cases.some((one) => one.op === "take" && isInCode(one));
}

/** Withdraws the takes of a run that the entry has paused, or lets those of a resumed run arrive again. */
export function reviewPause(txn: Txn, draft: Draft): void {
  const { now } = draft;
  if ((now.paused ?? now.hasLeftQueues) === undefined || draft.removed) return;
  const selects = now.selects.filter(waitsInCode);
  const hasLeftQueues = (now.paused !== undefined && selects.length > 0) || undefined;
  draft.quiet ||= hasLeftQueues !== now.hasLeftQueues;
  now.hasLeftQueues = hasLeftQueues;
  for (const select of selects) {
    const { arrivals, withdrawn } = txn.limits;
    const at = arrivals.findIndex((taker) => taker.select === select);
    if (at >= 0) arrivals.splice(at, 1);
    if (hasLeftQueues) withdrawn.push(select.seq);
    else if (txn.get(keys.ticket(select.seq)) === undefined) arrivals.push({ draft, select });
  }
}
