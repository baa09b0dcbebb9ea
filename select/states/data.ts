/**
 * Where the data of a state is stored: small data in the record of the state, large data in a record of its own, so
 * that a new status or result does not write it again.
 */

import type { Draft } from "./draft.ts";
import { keys } from "../keys.ts";
import { depthOf, withField } from "../json.ts";
import { refuse, type Refusal } from "../outcome.ts";
import type { Packed, Raw, StateId } from "../types.ts";
import type { View } from "../view.ts";

type Records = Pick<View, "get" | "put" | "del">;

/**
 * Data up to this many bytes stays in the state's record. With a handful of selects, that is still small for LevelDB.
 */
export const dataInStateMax = 512;

/** Stores or removes the data. For a state that this entry creates, call it at most once. */
export function writeData(txn: Records, { id, before, now }: Draft, data: Raw | undefined): void {
  const isApart = data !== undefined && data.length > dataInStateMax;
  if (isApart) txn.put(keys.data(id), data);
  else if (before !== undefined && now.data === undefined) txn.del(keys.data(id));
  now.data = isApart ? undefined : (data ?? null);
}

/** Data that is nested again and again would grow beyond what readers can parse. One request is far below these limits. */
const nested = { bytesMax: 16 * 1024 * 1024, depthMax: 128 } as const;

/** Stores the object `data`, with the old data as its field `name`. */
export function nestData(txn: Records, draft: Draft, data: Raw, name: string): Refusal | undefined {
  const whole = withField(data, name, dataOf(txn, draft.now));
  if (whole.length > nested.bytesMax) return refuse("too_large", `nested data has at most ${nested.bytesMax} bytes`);
  if (depthOf(whole) > nested.depthMax) return refuse("too_deep", `nested data has at most ${nested.depthMax} levels`);
  writeData(txn, draft, whole);
  return undefined;
}

export function dataOf(
  records: Pick<View, "get">,
  state: { readonly id: StateId; readonly data?: Raw | null | undefined; readonly packed?: Packed },
): Raw | undefined {
  if (state.data === undefined) return state.packed?.data ?? (records.get(keys.data(state.id)) as Raw | undefined);
  return state.data ?? undefined;
}
