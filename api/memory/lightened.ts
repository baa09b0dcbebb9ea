/**
 * A state can collect a thousand results of megabytes each while no worker takes them. The routes for runs show only the
 * beginning of such a value, so they do without the large ones rather than parse them all.
 */
import type { Raw, Select, State } from "../../select/types.ts";

/** If all values in the selects of a state have more bytes than this, only the small ones stay. */
const valuesBytesMax = 4 * 1024 * 1024;
const smallBytesMax = 1024;

/** Removes the large values of a state that has too many. */
export function lightened(state: State): State {
  if (state.selects.reduce((sum, one) => sum + bytesIn(one), 0) <= valuesBytesMax) return state;
  const selects = state.selects.map(({ cases, result, ...select }): Select => {
    return { ...select, cases: cases.map(withoutLarge), ...(result && { result: withoutLarge(result) }) };
  });
  return { ...state, selects };
}

function bytesIn({ cases, result }: Select): number {
  return cases.reduce((sum, one) => sum + bytesOf(one), result ? bytesOf(result) : 0);
}

function bytesOf(part: { readonly op: string; readonly data?: Raw }): number {
  return part.data?.length ?? 0;
}

function withoutLarge<T extends { readonly op: string; readonly data?: Raw }>(part: T): T {
  return bytesOf(part) > smallBytesMax ? { ...part, data: undefined } : part;
}
