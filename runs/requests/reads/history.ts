/**
 * Reads the history of a chat. runs/format/values/history.ts has the format.
 */
import { isHistoryLink, messagesIn, type HistoryEntry } from "../../format/values/history.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import type { RunView } from "../../views/summary.ts";
import type { StateApi } from "../service.ts";
import { decode, ignoring } from "../states.ts";

/** A page ends after 1 MiB. If a history has more pages than this, the response about a run shows the link instead. */
const shownPagesMax = 8;

/**
 * The page is empty if `from` lies after the last entry.
 *
 * @throws `not_found`
 */
async function historyPage(service: StateApi, chan: string, from: number): Promise<HistoryEntry[]> {
  const { Entries } = await service.getBuffer(chan, { from, limit: pageMax });
  return (await Promise.all(Entries.map((entry) => decode(service, entry)))) as unknown as HistoryEntry[];
}

/** Replaces the link in a run's input with the messages that it stands for. Large parts of them stay references. */
export async function withHistory(service: StateApi, view: RunView): Promise<RunView> {
  const { run, space } = view;
  if (run === undefined || !isHistoryLink(run.input)) return view;
  const { chan, last } = run.input;
  const entries = new Map<string, HistoryEntry>();
  let from = 0;
  for (let pages = 0; pages < shownPagesMax && !entries.has(last); pages++) {
    const page = await historyPage(service, space + chan, from).catch(ignoring("not_found", "forbidden"));
    if (page === undefined || page.length === 0) break;
    for (const entry of page) entries.set(entry.key, entry);
    from += page.length;
  }
  const input = messagesIn(entries, last);
  return input === undefined ? view : { ...view, run: { ...run, input } };
}
