/**
 * The requests about the history of a chat, and about the stored form of its turns. A *history* is a channel that has
 * each message of the chat once, and the input of a turn is a *link* to its entries.
 */
import type { BufferOut } from "../../../protocol/http/responses.ts";
import { entriesOf, type Edit, type HistoryEntry, type HistoryLink } from "../../../runs/format/values/history.ts";
import { channelPath, pageMax } from "../../../protocol/http/paths.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import type { RunView } from "../../../runs/views/summary.ts";
import { write } from "../../values/codecs/coding.ts";
import { ignoring } from "../../values/errors.ts";
import type { ReadPage } from "../../values/stored/histories.ts";
import { codingOf, type Access } from "./access.ts";
import type { CallOptions } from "../http/request.ts";
import { decode } from "../../values/codecs/codec.ts";
import { encodedRuns } from "./encoded.ts";

/** The largest buffer of a channel. */
const entriesMax = 1_000_000;

/** If the options of `client.start` have this key, its value is a link that is stored in place of the input. */
export const historyOption: unique symbol = Symbol.for("slct.history");

export function pageReader(access: () => Access): ReadPage {
  return async ({ chan, from }, codecs, options) => {
    const page = await bufferOf(access(), chan, from, options as CallOptions).catch(ignoring("not_found"));
    return (await Promise.all(
      (page?.Entries ?? []).map((entry) => decode(codecs, entry)),
    )) as unknown as HistoryEntry[];
  };
}

function bufferOf({ requester }: Access, chan: string, from: number, options: CallOptions): Promise<BufferOut> {
  return requester.call("GET", channelPath(chan, "/buffer"), options, { query: { from, limit: pageMax } });
}

/** The history that an edit continues. A new one has no entry yet. */
export type HistoryEnd = Pick<HistoryLink, "chan" | "count" | "bytes"> & { readonly last?: string };

/** @param owner a run that keeps the history until a run with its link has started */
export async function newHistory(
  access: Access,
  prefix: string,
  owner: string,
  options: CallOptions,
): Promise<HistoryEnd> {
  const chan = `${prefix}~history/${access.newSeed()}`;
  const body = { Buffer: entriesMax, Owner: owner };
  await access.requester.call("PUT", channelPath(chan), options, { body });
  return { chan, count: 0, bytes: 0 };
}

/**
 * Whether the link has the last entry of its history. If not, a later turn may have been deleted. A new run with the ID
 * of that turn must not own the channel: the service would mistake it for a remnant of the deleted run, and empty it.
 */
export async function isAtEnd(access: Access, { chan, count }: HistoryLink, options: CallOptions): Promise<boolean> {
  return (await bufferOf(access, chan, entriesMax, options)).Values === count;
}

/** @throws SlctError `too_large`, and errors of requests */
export async function extendHistory(
  access: Access,
  { chan, last, count, bytes }: HistoryEnd,
  edit: Edit,
  options: CallOptions,
): Promise<HistoryLink> {
  let key = last;
  const contents = entriesOf(edit);
  for (const content of contents) {
    const entry: HistoryEntry = { key: access.newSeed(), ...(key !== undefined && { after: key }), ...content };
    const body = { Data: await write(codingOf(access, options), entry) };
    await access.requester.call("POST", channelPath(chan, "/send"), options, { body });
    key = entry.key;
  }
  return { $slct: "history", chan, last: key ?? "", count: count + contents.length, bytes };
}

/** The run of a turn, with its input as it is stored. */
export async function loadTurn(access: Access, runId: string, options: CallOptions): Promise<RunView> {
  const look = () => encodedRuns(access, options).load(runId);
  const view = await look();
  // If the input is missing, its worker may just have moved it, so the run is read once more.
  return view.run?.none ? look() : view;
}

/**
 * The entries of the journal, and of the steps whose results the code has not got. Large values stay references. The
 * first entry is left out: it may be a copy of the whole input, and is never the result of a model or a tool.
 */
export async function journalOf(
  access: Access,
  { state, run }: RunView,
  options: CallOptions,
): Promise<JournalEntry[]> {
  const entries = [...(run?.journal ?? [])];
  const readAll = async () => {
    for await (const page of encodedRuns(access, options).journalPages(state, 1)) entries.push(...page);
  };
  // An open run can drop entries during the read.
  await readAll().catch(ignoring("version_mismatch"));
  return [...entries, ...(run?.ended ?? [])];
}
