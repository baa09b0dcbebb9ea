/**
 * The start of a child and the first wait for its result are one record of a timeline, a call. Their entries can be pages apart, so
 * an index of the journal says which belong together.
 */
import type { Draft } from "./records.ts";

type Start = Pick<Draft, "Op" | "Name" | "StartedAt">;

/** An index knows at most this many children of one run. For a later child, the start and the wait stay two records. */
export const callsMax = 50_000;

/**
 * The index grows with the journal. It names records by operation, because each operation is in a journal only once.
 */
export interface CallIndex {
  /** The starts that no recorded wait has followed, by child. */
  readonly open: Map<string | undefined, Start>;
  /** The other starts, by the operation of their wait. `awaited` has the operations of these starts. */
  readonly byWait: Map<string, Start>;
  readonly awaited: Set<string>;
}

export function newCallIndex(): CallIndex {
  return { open: new Map(), byWait: new Map(), awaited: new Set() };
}

export function callsIn({ open, byWait }: CallIndex): number {
  return open.size + byWait.size;
}

/**
 * Adds records to the index.
 *
 * @param drafts the next records of the journal
 */
export function indexCalls(index: CallIndex, drafts: readonly Draft[]): CallIndex {
  const { open, byWait, awaited } = index;
  for (const { Kind, Child, Op, Name, StartedAt } of drafts) {
    const start = Kind === "call" ? open.get(Child) : undefined;
    if (start) {
      open.delete(Child);
      byWait.set(Op, start);
      awaited.add(start.Op);
    } else if (Kind === "spawn" && Child !== undefined && callsIn(index) < callsMax)
      open.set(Child, { Op, Name, StartedAt });
  }
  return index;
}

/**
 * Joins starts and waits into calls. A call appears on the page of its wait. If that page has the start too, the call
 * takes the position of the start.
 * @param drafts the records of a page
 * @param waits the open waits, which the journal does not have yet. Every page needs them, even one that does not show
 *   them
 */
export function withCalls(drafts: readonly Draft[], index: CallIndex, waits: readonly Draft[] = []): Draft[] {
  const byOpenWait = new Map<string, Start>();
  const awaitedNow = new Set<string>();
  for (const { Kind, Child, Op } of waits) {
    const start = Kind === "call" && !index.byWait.has(Op) ? index.open.get(Child) : undefined;
    if (start === undefined || awaitedNow.has(start.Op)) continue;
    byOpenWait.set(Op, start);
    awaitedNow.add(start.Op);
  }
  const startOf = ({ Kind, Op }: Draft) => (Kind === "call" ? (index.byWait.get(Op) ?? byOpenWait.get(Op)) : undefined);
  const calls = new Map<string, Draft>();
  for (const wait of drafts) {
    const start = startOf(wait);
    if (start) calls.set(start.Op, { ...wait, ...start, StartedAt: start.StartedAt ?? wait.StartedAt });
  }
  return drafts.flatMap((draft) => {
    const isAwaited = draft.Kind === "spawn" && (index.awaited.has(draft.Op) || awaitedNow.has(draft.Op));
    const op = isAwaited ? draft.Op : startOf(draft)?.Op;
    if (op === undefined) return [draft];
    const call = calls.get(op);
    calls.delete(op);
    return call ?? [];
  });
}
