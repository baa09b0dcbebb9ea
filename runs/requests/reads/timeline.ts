/**
 * Reads a page of the timeline of a run: its journal, its inboxes, and what only its history knows.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import type { ChangeOut, ValuesOut } from "../../../protocol/http/inspection.ts";
import { inboxPrefix } from "../../../protocol/names.ts";
import { storedSignalOf } from "../../format/run.ts";
import type { RecordOut, TimelineOut } from "../../../protocol/http/runs.ts";
import type { Repair } from "../../format/repairs/repair.ts";
import { withoutPauses } from "../../views/time-spent.ts";
import { timelineOf, type Page, type Unread } from "../../views/timeline.ts";
import { indexFor } from "./journal-index.ts";
import { surveyOf } from "./read.ts";
import { readRepairs } from "../repairs/repair.ts";
import { withHistory } from "./history.ts";
import type { StateApi } from "../service.ts";
import { checkReadable, decode, loadRun, withInput } from "../states.ts";
import { entriesOf, type PageQuery } from "./timeline-pages.ts";

export interface TimelineQuery extends PageQuery {
  readonly values?: Page["values"] | undefined;
}

/** A timeline looks at this many inboxes, and shows at most `unreadMax` unread signals. */
const inboxesMax = 100;
const unreadMax = 100;
/** An earlier page reads the history of the run only if a time in a queue is long enough to hide a pause. */
const pauseMsMin = 1000;

/**
 * The cursor is a position in the journal.
 *
 * @throws `not_found`, `encoded`, `bad_request`
 */
export async function readTimeline(service: StateApi, id: string, query: TimelineQuery = {}): Promise<TimelineOut> {
  const { cursor, order = "oldest", values = "cut" } = query;
  if (cursor && !/^\d{1,9}$/.test(cursor)) throw service.error("bad_request", "This is not a cursor of a timeline.");
  const view = await loadRun(service, id);
  checkReadable(service, view);
  const { from, to, entries, length } = await entriesOf(service, view, query);
  const isFirst = from === 0;
  const isLast = to >= length;
  const { summary, stuck, ...known } = await surveyOf(service, view);
  const unread = isLast ? await unreadOf(service, id) : [];
  let history: Promise<readonly ChangeOut[]> | undefined;
  const changes = () => (history ??= service.inspect("history", id).then(({ Changes }) => Changes));
  const returns = isLast ? (await changes()).filter(({ Kind }) => Kind === "returned").reverse() : [];
  let log: Promise<readonly Repair[]> | undefined;
  const repairs = () => (log ??= readRepairs(service, view.state));
  const timeline = timelineOf(isFirst ? await withHistory(service, await withInput(service, view)) : view, {
    entries,
    isFirst,
    isLast,
    index: await indexFor(service, view, { from, to, entries, isLast }),
    hasItems: query.items,
    values,
    ...known,
    problem: summary.Problem ?? stuck,
    unread,
    returns,
    repairs: isLast ? await repairs() : [],
  });
  const next = order === "oldest" ? !isLast && to : !isFirst && from;
  const mayHavePaused = isLast || timeline.Records.some(({ QueuedMs = 0 }) => QueuedMs >= pauseMsMin);
  const records = mayHavePaused ? withoutPauses(timeline.Records, await changes(), await repairs()) : timeline.Records;
  return { ...timeline, Records: await withSenders(records, changes), Cursor: next ? String(next) : null };
}

async function unreadOf(service: StateApi, id: string): Promise<Unread[]> {
  const prefix = inboxPrefix(id);
  const { Channels } = await service.listChannels(prefix, { limit: inboxesMax });
  const unread: Unread[] = [];
  for (const { Chan } of Channels.filter(({ Values }) => Values > 0)) {
    if (unread.length >= unreadMax) break;
    const { Values } = await service.inspect("values", Chan, { limit: unreadMax - unread.length });
    for (const value of Values)
      unread.push({ inbox: Chan.slice(prefix.length), ...(await storedSignalIn(service, value)) });
  }
  return unread;
}

/** This matches the beginning of a stored signal whose JSON is cut off. */
const head = /^(\{(?:"(?:by|from)":"(?:[^"\\]|\\.)*",)?(?:"t":\d+,)?(?:"id":"\w+",)?"value":)(.*)$/s;

async function storedSignalIn(
  service: StateApi,
  { Text, Bytes }: ValuesOut["Values"][number],
): Promise<Omit<Unread, "inbox">> {
  if (new TextEncoder().encode(Text).length >= Bytes)
    return { signal: storedSignalOf(await decode(service, JSON.parse(Text) as Json)) };
  const [, start = '{"value":', rest = Text] = head.exec(Text) ?? [];
  return {
    signal: { ...storedSignalOf(JSON.parse(`${start}null}`) as Json), value: rest },
    cut: Bytes - start.length - 1,
  };
}

/** The journal does not have the sender of every value. So this looks the others up in the last changes of the run. */
async function withSenders(
  records: readonly RecordOut[],
  changes: () => Promise<readonly ChangeOut[]>,
): Promise<readonly RecordOut[]> {
  const isAnonymous = ({ Kind, Cases, Case = -1, From }: RecordOut) =>
    Kind !== "call" && !From && Cases?.[Case]?.Op === "recv";
  if (!records.some(isAnonymous)) return records;
  // A select can receive again after a value has returned, so its newest change counts.
  const senders = new Map((await changes()).toReversed().map(({ Select, Other }) => [Select, Other?.ID]));
  return records.map((record) => {
    const From = isAnonymous(record) ? senders.get(record.Op) : undefined;
    return From === undefined ? record : { ...record, From };
  });
}
