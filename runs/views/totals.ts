/**
 * Counts the work of a repair by its names, so that a short list can name all of it.
 */
import { typeOf } from "../../protocol/names.ts";
import type { AgainOut, RetryOut, SetAsideOut, TotalOut } from "../../protocol/http/runs.ts";

/** A response has at most this many totals. */
export const totalsMax = 10_000;

/** The work that has its effect a second time comes first. */
const order: readonly TotalOut["Keys"][] = ["new", "spent", "same"];

/** A row behind the listed ones may stand for `Count` pieces of work with its type, its kind, its name and its keys. */
export type Counted<Row> = Row & { readonly Count?: number };

/** One total for each row. {@link summed} adds them up. */
export function totalsOf(again: readonly Counted<AgainOut>[], setAside: readonly Counted<SetAsideOut>[]): TotalOut[] {
  const one = ({ ID, Kind, Name, Count = 1 }: Counted<SetAsideOut>, Keys: TotalOut["Keys"]): TotalOut => {
    return { Type: typeOf(ID), Kind, ...(Name !== undefined && { Name }), Keys, Count };
  };
  return [...again.map((row) => one(row, row.Keys)), ...setAside.map((row) => one(row, "spent"))];
}

/**
 * Adds up the totals that have the same names. If too many remain, names that differ only in their numbers count as
 * one, such as `book #`. Only then is the list cut.
 */
export function summed(totals: readonly TotalOut[]): { readonly Totals: TotalOut[]; readonly isCut: boolean } {
  const exact = byName(totals);
  const all = exact.length > totalsMax ? byName(exact.map(withoutNumbers)) : exact;
  const sorted = order.flatMap((keys) => all.filter(({ Keys }) => Keys === keys));
  return { Totals: sorted.slice(0, totalsMax), isCut: all.length > totalsMax };
}

/** Whether the totals of a response count more work than its lists have room for. */
export function hasUnlisted({ Totals, Again, SetAside = [] }: RetryOut): boolean {
  return Totals.reduce((sum, { Count }) => sum + Count, 0) > Again.length + SetAside.length;
}

function byName(totals: readonly TotalOut[]): TotalOut[] {
  const sums = new Map<string, TotalOut>();
  for (const total of totals) {
    const key = JSON.stringify([total.Type, total.Kind, total.Name, total.Keys]);
    sums.set(key, { ...total, Count: total.Count + (sums.get(key)?.Count ?? 0) });
  }
  return [...sums.values()];
}

export function withoutNumbers<Row extends Pick<TotalOut, "Name">>(row: Row): Row {
  return row.Name === undefined ? row : { ...row, Name: row.Name.replaceAll(/\d+/g, "#") };
}
