/**
 * A state with the label `slct=owed` is a run with a failed compensation. The state may be the only record of that
 * failure, so retention does not remove it, and no new state replaces it. Only a DELETE with `force` removes it.
 *
 * The engine reads the label and not the data, because a codec may hide the data.
 */

import { owedLabel, owedText } from "../../protocol/frozen/names.js";
import type { Draft, OpenState } from "./draft.js";
import { refuse, type Refusal } from "../outcome.js";
import type { Txn } from "../txn.js";
import type { State } from "../types.js";

export function hasFailedCompensation(txn: Txn, { now }: Draft): boolean {
  return owes(now) && txn.has("debts");
}

export function owes({ labels }: State | OpenState): boolean {
  return labels?.includes(owedLabel) === true;
}

/** The refusal of a request that would remove such a state. */
export function checkDebt(txn: Txn, draft: Draft): Refusal | undefined {
  return hasFailedCompensation(txn, draft) ? refuse("owed", owedText(draft.id), { ID: draft.id }) : undefined;
}
