/**
 * Keeps a few records for the timeline that the journal of a run has dropped or never had. Every commit repeats them,
 * so they must stay small.
 */
import { present } from "../../protocol/frozen/present.ts";
import { errorOf, readEntry } from "../format/format.ts";
import { readStepNotes, writeStepNotes } from "../stored.ts";
import { isFolded } from "../format/maps.ts";
import { stepNameIn } from "../format/operation.ts";
import type { Past, PastEntry, RunNotes } from "../format/run.ts";
import { shortError } from "../format/values/shorten.ts";

const entriesMax = 20;
/** The entries may have this many characters of JSON together. */
const lengthMax = 2048;
/** At most this many names of steps have a total of their own. */
const totalsMax = 20;
/** The steps with further names share this total, so that the sums stay right. No step has such a label. */
const othersLabel = "(other steps)";
/**
 * A loop whose last entries lie within `spanMs` would spend a quarter of its time on storing them. So its checkpoints
 * keep fewer entries.
 */
const busy = { spanMs: 10_000, entries: 1 } as const;

/**
 * Adds entries that the journal does not keep, such as those of a finished iteration, to the past of a run. Each step
 * counts in the total of its label: `[count, ms]`, followed by the input and output tokens if it has any. Only the last
 * entries stay as rows, without their values. A step whose notes hide it from the timeline is left out of both.
 *
 * @param maps the counts of the items of each `p.map`, by the operation of that map
 */
export function withPast(past: Past | undefined, dropped: readonly PastEntry[], maps?: RunNotes["maps"]): Past {
  const added = dropped.filter((entry) => !readStepNotes(entry).hidden);
  const totals = { ...past?.totals };
  for (const entry of added) {
    const { is, ms = 0 } = entry;
    if (stepNameIn(is) === undefined) continue;
    const label = is in totals || Object.keys(totals).length < totalsMax ? is : othersLabel;
    const [count, sum, input = 0, output = 0] = totals[label] ?? [0, 0];
    const { inputTokens = 0, outputTokens = 0 } = readStepNotes(entry).counts ?? {};
    const tokens = [input + inputTokens, output + outputTokens] as const;
    totals[label] = tokens.some(Boolean) ? [count + 1, sum + ms, ...tokens] : [count + 1, sum + ms];
  }
  // The row of a map stands for the entries of its items. Only a failure in an item keeps a row of its own.
  const rows = added.filter((entry) => !isFolded(maps, entry)).slice(-entriesMax);
  const withItems = (entry: PastEntry): PastEntry => {
    // The entry of a map has no value to remove. It takes the counts along, because the run forgets them with the
    // iteration.
    const items = maps?.[entry.op];
    return items ? { ...entry, items } : withoutValues(entry);
  };
  const entries = [...(past?.entries ?? []), ...rows.map(withItems)].slice(-entriesMax);
  return { entries, totals };
}

/**
 * The part of the past that a commit stores.
 *
 * @param isCheckpoint steps are still running, so another commit follows
 */
export function storedPast({ entries, totals }: Past, isCheckpoint = false): Past {
  const spanMs = (entries.at(-1)?.t ?? Infinity) - (entries[0]?.t ?? 0);
  const wanted =
    isCheckpoint && entries.length === entriesMax && spanMs < busy.spanMs ? entries.slice(-busy.entries) : entries;
  let length = 0;
  const tooLong = wanted.findLastIndex((entry) => (length += JSON.stringify(entry).length) > lengthMax);
  return { entries: wanted.slice(tooLong + 1), totals };
}

function withoutValues(entry: PastEntry): PastEntry {
  const { op, is, t = 0, ms = 0, n, due } = entry;
  const isTimed = t > 0;
  const head = present({
    op,
    is,
    t: isTimed ? t : undefined,
    ms: isTimed ? ms : undefined,
    n: n || undefined,
    due: due || undefined,
  });
  const found = errorOf(entry);
  const error = typeof found?.message === "string" && { error: shortError(found) };
  const read = readEntry(entry);
  switch (read.kind) {
    case "wait": {
      const refused = read.refusal && { refused: shortError(read.refusal) };
      const closed = error && { closed: true as const, data: error };
      return Object.assign(head, { at: read.firedAt, case: read.case }, refused, closed);
    }
    case "step":
    case "loop":
      return Object.assign(head, error || { value: null, ...writeStepNotes(is) });
    case "effect":
    case "mark":
    case "left":
      return entry;
  }
}
