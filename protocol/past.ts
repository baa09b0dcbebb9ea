/**
 * Keeps a few records that the journal of a run has dropped or never had. They travel with every put-back, so they are small.
 */
import { errorOf } from "./rollback.js";
import { shortError, type Past, type PastEntry } from "./run.js";

const entriesMax = 20;
/** Characters of the entries as JSON. */
const lengthMax = 2048;
/** Names of steps with a total. */
const totalsMax = 20;

export function withPast(past: Past | undefined, added: readonly PastEntry[]): Past {
  const totals = new Map(Object.entries(past?.totals ?? {}));
  for (const { is, ms = 0 } of added) {
    const [count, sum] = totals.get(is) ?? [0, 0];
    if (is.startsWith("step ") && (count > 0 || totals.size < totalsMax)) totals.set(is, [count + 1, sum + ms]);
  }
  const all = [...(past?.entries ?? []), ...added.slice(-entriesMax).map(withoutValues)].slice(-entriesMax);
  let length = 0;
  const tooLong = all.findLastIndex((entry) => (length += JSON.stringify(entry).length) > lengthMax);
  return { entries: all.slice(tooLong + 1), ...(totals.size > 0 && { totals: Object.fromEntries(totals) }) };
}

function withoutValues(entry: PastEntry): PastEntry {
  if ("left" in entry || "did" in entry) return entry;
  const { op, is, t, ms, n, due } = entry;
  const head = JSON.parse(JSON.stringify({ op, is, t, ms, n, due })) as Pick<PastEntry, "op" | "is">;
  const found = errorOf(entry);
  const error = typeof found?.message === "string" && { error: shortError(found) };
  if ("at" in entry) return { ...head, at: entry.at, case: entry.case, ...(error && { closed: true, data: error }) };
  return { ...head, ...(error || { value: null }) };
}
