/**
 * Where the data of a state is stored: small data in the record of the state, large data in a record of its own, so
 * that a new status or result does not write it again.
 */

import type { Draft } from "./draft.js";
import { keys } from "./keys.js";
import type { Raw, StateId } from "./types.js";
import type { Txn } from "./txn.js";
import type { View } from "./view.js";

/** Bytes of JSON text. With so much data and a handful of selects, the record of a state is still small for LevelDB. */
export const dataInStateMax = 512;

/** Call it at most once for a state that this entry creates. */
export function writeData(txn: Txn, { id, before, now }: Draft, data: Raw | undefined): void {
  const isApart = data !== undefined && data.length > dataInStateMax;
  if (isApart) txn.put(keys.data(id), data);
  else if (before !== undefined && now.data === undefined) txn.del(keys.data(id));
  now.data = isApart ? undefined : (data ?? null);
}

export function dataOf(
  records: Pick<View, "get">,
  state: { readonly id: StateId; readonly data?: Raw | null | undefined },
): Raw | undefined {
  if (state.data === undefined) return records.get(keys.data(state.id)) as Raw | undefined;
  return state.data ?? undefined;
}
