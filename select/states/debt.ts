/**
 * A state with the label `slct=owed` is a run with a failed compensation. The state may be the only record of that
 * failure, so retention does not remove it, and no new state replaces it. Only a DELETE with `force` removes it.
 *
 * The engine reads the label and not the data, because a codec may hide the data.
 */

import { owedLabel, owedText, resultChannel } from "../../protocol/frozen/names.js";
import { isOwner, openChan } from "../channels/chan.js";
import { peekState, type Draft } from "./draft.js";
import { refuse, type Refusal } from "../outcome.js";
import type { Txn } from "../txn.js";
import type { StateId } from "../types.js";

/** The search for a run that owes reads at most this many states. */
const callersMax = 16;

export function hasFailedCompensation(txn: Txn, { now }: Draft): boolean {
  return now.labels?.includes(owedLabel) === true && txn.has("debts");
}

/**
 * Whether a run with a failed compensation may need this failed state. Its retry continues the failed runs below it,
 * such as a child that refunds. A caller owns the result channel of its child, which leads the search upwards.
 */
export function isNeededByDebtor(txn: Txn, id: StateId): boolean {
  if (!txn.has("debts")) return false;
  const ids = new Set([id]);
  for (const one of ids) {
    const state = peekState(txn, one);
    if (one !== id && state?.labels?.includes(owedLabel)) return true;
    if (state?.status !== "failed") continue;
    const chan = openChan(txn, resultChannel(one));
    for (const owner of chan.owners) if (ids.size < callersMax && isOwner(txn, chan.id, owner)) ids.add(owner.state);
  }
  return false;
}

/** The refusal of a request that would remove such a state. */
export function checkDebt(txn: Txn, draft: Draft): Refusal | undefined {
  return hasFailedCompensation(txn, draft) ? refuse("owed", owedText(draft.id), { ID: draft.id }) : undefined;
}
