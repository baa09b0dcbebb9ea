/**
 * Reads the entries for one page of a timeline. The entries that the row of a map stands for do not count.
 */
import { factsOf } from "../../format/format.ts";
import { isFolded } from "../../format/maps.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import type { JournalEntry } from "../../format/run.ts";
import type { RunView } from "../../views/summary.ts";
import { foldedRanges } from "./journal-index.ts";
import type { Range, StateApi } from "../service.ts";
import { journalPage } from "../states.ts";

export interface PageQuery {
  /** A position in the journal. */
  readonly cursor?: string | undefined;
  /** The most journal entries of a page. A page also ends after 1 MiB of them. */
  readonly limit?: number | undefined;
  /** Which end of the timeline the first page has. */
  readonly order?: "oldest" | "newest" | undefined;
  /** The items of a map get records of their own. */
  readonly items?: boolean | undefined;
}

export interface Entries extends Range {
  readonly entries: readonly JournalEntry[];
  /** The length of the whole journal. */
  readonly length: number;
}

/** A page ends when its entries reach this many characters. */
const lengthMax = 1024 * 1024;

export async function entriesOf(service: StateApi, view: RunView, query: PageQuery): Promise<Entries> {
  const { cursor, limit = pageMax, order } = query;
  const isBackwards = order === "newest";
  let length = ownJournal(view)?.length ?? view.state.JournalLength ?? 0;
  const firstPosition = isBackwards ? length : 0;
  const start = Math.min(length, cursor ? Number(cursor) : firstPosition);
  const maps = query.items ? undefined : view.run?.maps;
  if (maps === undefined) return stored(service, view, { at: start, limit, length, isBackwards });

  const folded = ownJournal(view) ? [] : foldedRanges(service, view);
  const shown: JournalEntry[] = [];
  let at = start;
  let characters = 0;
  const isFull = () => shown.length >= limit || characters >= lengthMax;
  while (!isFull() && (isBackwards ? at > 0 : at < length)) {
    const known = folded.find(({ from, to }) => (isBackwards ? from < at && at <= to : from <= at && at < to));
    if (known) at = isBackwards ? known.from : Math.min(known.to, length);
    const page = await stored(service, view, { at, limit: pageMax, length, isBackwards });
    length = page.length;
    at = Math.min(at, length);
    const before = shown.length;
    for (const entry of isBackwards ? page.entries.toReversed() : page.entries) {
      if (isFull()) break;
      at += isBackwards ? -1 : 1;
      if (isFolded(maps, entry)) continue;
      shown.push(entry);
      characters += JSON.stringify(entry).length;
    }
    if (shown.length === before) addRange(folded, page);
  }
  return { ...rangeOf(start, at), entries: isBackwards ? shown.reverse() : shown, length };
}

function rangeOf(one: number, other: number): Range {
  return { from: Math.min(one, other), to: Math.max(one, other) };
}

/** Adds a range, and joins it with the ranges that it touches. */
function addRange(ranges: Range[], { from, to }: Range): void {
  const at = ranges.findIndex((one) => one.from <= to && from <= one.to);
  const [touched] = at < 0 ? [] : ranges.splice(at, 1);
  if (touched) addRange(ranges, { from: Math.min(from, touched.from), to: Math.max(to, touched.to) });
  else ranges.push({ from, to });
}

/** The journal inside `Data`. Undefined if the run uses the journal of its state. */
function ownJournal({ run }: RunView): readonly JournalEntry[] | undefined {
  return run && factsOf(run).isApart ? undefined : (run?.journal ?? []);
}

/**
 * Reads a range of entries. A loop may have dropped the last entries since the state was read, but the entries before
 * them are still the same.
 */
async function stored(
  service: StateApi,
  view: RunView,
  { at, limit, length, isBackwards }: { at: number; limit: number; length: number; isBackwards: boolean },
): Promise<Entries> {
  const own = ownJournal(view);
  for (let count = Math.min(limit, isBackwards ? at : length - at); ;) {
    const from = isBackwards ? at - count : at;
    if (own || count === 0) return { from, to: from + count, entries: own?.slice(from, from + count) ?? [], length };
    const { entries, JournalLength } = await journalPage(service, view.state.ID, { from, limit: count });
    const to = from + entries.length;
    if (!isBackwards || to >= Math.min(at, JournalLength))
      return { from, to, entries, length: Math.min(length, JournalLength) };
    // The page was full before it reached `at`, so the next read begins closer to `at`.
    count = entries.length;
  }
}
