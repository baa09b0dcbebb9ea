/**
 * Queries over runs: the responses and the maximum sizes that nodes and clients share. The manual is docs/queries.md.
 */
import type { Json } from "./responses.ts";
import type { RunSummaryOut } from "./runs.ts";

/** The characters of a query, and of a list of columns. */
export const queryLengthMax = 2000;
/** The groups of a count, on all its pages together. */
export const groupsMax = 1000;

export const tooManyGroups = `The count has more than ${groupsMax} groups. Group by fewer or coarser values, or narrow the filter.`;

/** A run that a query has found. */
export interface FoundRunOut extends RunSummaryOut {
  /** The values of `columns`, by their text. A value that the run lacks is null. */
  readonly Columns?: { readonly [column: string]: Json };
}

/** A page of the runs that match a query. */
export interface FoundRunsOut {
  readonly Runs: readonly FoundRunOut[];
  readonly Cursor: string | null;
  /** Signs that the query has a mistake. */
  readonly Warnings?: readonly string[];
}

/** The runs that have the same values. */
export interface RunGroupOut {
  /** The values of `by`, in its order. A value that the runs lack is null. */
  readonly Keys: readonly Json[];
  readonly Count: number;
}

/** The counts of the runs that one request has read. */
export interface RunCountOut {
  /** The sum of all groups. */
  readonly Count: number;
  /** The expressions of `by`. */
  readonly By: readonly string[];
  /** The largest group comes first. There are none without `by`. */
  readonly Groups: readonly RunGroupOut[];
  readonly Cursor: string | null;
  /** Signs that the query has a mistake. */
  readonly Warnings?: readonly string[];
}

/** Adds the groups with the same keys, and puts the largest first. */
export function mergedGroups(groups: readonly RunGroupOut[]): RunGroupOut[] {
  const sums = new Map<string, RunGroupOut>();
  for (const { Keys, Count } of groups) {
    const key = JSON.stringify(Keys);
    sums.set(key, { Keys, Count: Count + (sums.get(key)?.Count ?? 0) });
  }
  return [...sums].sort(([a, one], [b, other]) => other.Count - one.Count || (a < b ? -1 : 1)).map(([, one]) => one);
}

/** The beginning of the warning about a run for which a query fails. Each page can have one. */
export const failureWarning = "The query fails for ";

/** The warnings of several pages, with only the first example of a failure. */
export function mergedWarnings(pages: readonly { readonly Warnings?: readonly string[] }[]): string[] {
  const all = pages.flatMap(({ Warnings = [] }) => Warnings);
  const example = all.find((text) => text.startsWith(failureWarning));
  return [...new Set(all.filter((text) => text === example || !text.startsWith(failureWarning)))];
}
