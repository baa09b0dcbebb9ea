/** What the address of a run says: the page of its timeline, its unfolded children, and the chosen record. */
import { setQuery } from "../data/route.ts";
import type { TimelinePosition } from "../data/run.ts";

export interface Address {
  readonly place: TimelinePosition;
  readonly unfolded: readonly string[];
  readonly op: string | undefined;
  /** The unfolded child that has the record `op`. */
  readonly of: string | undefined;
}

const unfoldedMax = 20;
/** No ID has this character. */
const separator = "\n";

export function addressOf({ order, cursor, items, open = "", op, of }: Record<string, string>): Address {
  const owner = (op && of) || undefined;
  const unfolded = new Set([...open.split(separator), owner ?? ""].filter(Boolean));
  return {
    place: { order: order === "oldest" ? order : "newest", cursor: cursor || undefined, hasItems: items === "true" },
    unfolded: [...unfolded].slice(-unfoldedMax),
    op: op || undefined,
    of: owner,
  };
}

export function choose(op: string, of: string | undefined): void {
  setQuery({ op, of });
}

/** @param op the chosen record on that page */
export function go({ order, cursor, hasItems }: TimelinePosition, op?: string): void {
  setQuery({
    order: order === "oldest" ? order : undefined,
    cursor,
    items: hasItems ? "true" : undefined,
    op,
    of: undefined,
  });
}

/** Unfolds a child, or folds it. A fold may hide the chosen record of a child, so that choice ends. */
export function fold({ unfolded, of }: Address, child: string): void {
  const isOpen = unfolded.includes(child);
  const next = isOpen ? unfolded.filter((one) => one !== child) : [...unfolded, child].slice(-unfoldedMax);
  setQuery({ open: next.join(separator) || undefined, ...(isOpen && of && { op: undefined, of: undefined }) });
}
