/**
 * Finds what a page of a timeline must know of the other pages. The index is kept between requests, so all pages together read
 * the journal at most twice.
 */
import { callsIn, callsMax, indexCalls, newCallIndex } from "../../views/calls.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import { recordsOf } from "../../views/records.ts";
import type { JournalEntry } from "../../format/run.ts";
import type { RunView } from "../../views/summary.ts";
import { interruptedOps, openWaits, type JournalIndex } from "../../views/timeline.ts";
import type { GrowingIndex, JournalIndexes, Range, StateApi } from "../service.ts";
import { journalPage } from "../states.ts";

/** The cache holds at most this many indexes, with this many calls in all. */
const keptMax = { indexes: 100, calls: 2 * callsMax } as const;
/** The memory that one call takes in an index. */
const callBytes = 300;

export interface JournalPage extends Range {
  readonly entries: readonly JournalEntry[];
  readonly isLast: boolean;
}

/** Returns undefined if the page needs no index. */
export async function indexFor(service: StateApi, view: RunView, page: JournalPage): Promise<JournalIndex | undefined> {
  const { from, to, entries, isLast } = page;
  const { state, run } = view;
  const { ID, CreatedAt, JournalID, JournalLength = 0 } = state;
  const drafts = entries.flatMap((entry) => recordsOf(entry, view));
  const awaitedNow = new Set(openWaits(view).flatMap(({ Kind, Child }) => (Kind === "call" ? Child : [])));
  const interrupted = interruptedOps(view);
  const spawns = drafts.filter(({ Kind, Child }) => Kind === "spawn" && Child !== undefined);
  const isNeeded =
    spawns.length > 0 ||
    drafts.some(({ Kind }) => Kind === "call") ||
    (isLast && awaitedNow.size + interrupted.length > 0);
  if (!isNeeded || (from === 0 && isLast)) return undefined;

  const key = JSON.stringify([ID, CreatedAt, JournalID, interrupted]);
  // The index leaves the cache while it grows, so that no other request changes it at the same time.
  const index = service.indexes.get(key) ?? newIndex();
  service.indexes.delete(key);
  const add = (more: readonly JournalEntry[]) => {
    indexCalls(
      index.calls,
      more.flatMap((entry) => recordsOf(entry, view)),
    );
    for (const { op } of more) if (interrupted.includes(op)) index.repeated.add(op);
    index.length += more.length;
  };
  // A journal inside `Data` is short, and changes under the same key. So its index is not kept.
  if (run?.journal) {
    add(run.journal);
    return index;
  }
  const lacksWait = () => spawns.some(({ Op, Child }) => index.calls.open.get(Child)?.Op === Op);
  while (index.length < JournalLength && (index.length < to || lacksWait())) {
    const limit = Math.min(pageMax, JournalLength - index.length);
    const more = await journalPage(service, ID, { from: index.length, limit });
    // A loop has dropped entries since the state was read.
    if (more.JournalID !== JournalID) return index;
    add(more.entries);
    await service.reserve?.(ID, callsIn(index.calls) * callBytes);
  }
  keep(service.indexes, key, index);
  return index;
}

/** The known ranges of the journal that have only items of maps. The caller adds the ranges that it finds. */
export function foldedRanges({ indexes }: StateApi, { state, run }: RunView): Range[] {
  const key = JSON.stringify([state.ID, state.CreatedAt, state.JournalID, "maps", Object.keys(run?.maps ?? {})]);
  const index = indexes.get(key) ?? newIndex();
  indexes.delete(key);
  keep(indexes, key, index);
  return index.folded;
}

function newIndex(): GrowingIndex {
  return { calls: newCallIndex(), repeated: new Set<string>(), folded: [], length: 0 };
}

function keep(indexes: JournalIndexes, key: string, index: GrowingIndex): void {
  indexes.set(key, index);
  let calls = [...indexes.values()].reduce((sum, one) => sum + callsIn(one.calls), 0);
  for (const [oldest, one] of indexes) {
    if (indexes.size <= keptMax.indexes && calls <= keptMax.calls) return;
    indexes.delete(oldest);
    calls -= callsIn(one.calls);
  }
}
