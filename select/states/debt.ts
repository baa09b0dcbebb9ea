/**
 * A state with the label `slct=owed` is a run with a failed compensation. The state may be the only record of that
 * failure, so retention does not remove it, and no new state replaces it. Only a DELETE with `force` removes it.
 *
 * The engine reads the label and not the data, because a codec may hide the data.
 */

import { owedLabel, owedText } from "../../protocol/frozen/names.ts";
import type { Draft } from "./draft.ts";
import { refuse, type Refusal } from "../outcome.ts";
import type { State } from "../types.ts";

export function owes({ labels }: { readonly labels?: State["labels"] | undefined }): boolean {
  return labels?.includes(owedLabel) === true;
}

/** The refusal of a request that would remove such a state. */
export function checkDebt(draft: Draft): Refusal | undefined {
  return owes(draft.now) ? refuse("owed", owedText(draft.id), { ID: draft.id }) : undefined;
}
