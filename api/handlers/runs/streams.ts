/**
 * `/run/{id}/stream/{name}`: what the steps of a run publish, as JSON pages or as server-sent events.
 *
 * The handler reads the records of this node and watches the state of the run, so a reader causes no entry in the log.
 */
import type { Restore } from "../../../select/restore.ts";
import { inViewOf, knowsForms } from "../../runs/forms.ts";
import { SlctError } from "../../../protocol/errors.ts";
import { resultChannel } from "../../../protocol/frozen/names.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import { isSameRun, replacedText, runMark, type StreamOut } from "../../../runs/format/values/streams.ts";
import type { StateApi } from "../../../runs/requests/service.ts";
import { apart, loadRun } from "../../../runs/requests/states.ts";
import { readPage, type Range } from "../../../runs/requests/reads/streams.ts";
import { beginEvents, errorText, wantsEvents, writeEvents } from "../../http/event-stream.ts";
import { freshen, idOf, local, signalOf, waitMsOf, type Exchange, type Reply } from "../../exchange.ts";
import { markedTime } from "../../restored.ts";
import { streamOf } from "../../runs/state-api.ts";
import { filterOf, wholeOf } from "../../wire/query.ts";
import { refuse } from "../../wire/values.ts";

interface Position extends Range {
  /** Tells the run from earlier and later runs with its ID. Undefined means the run that has the ID now. */
  readonly run: string | undefined;
}

interface Reader {
  readonly exchange: Exchange;
  readonly id: string;
  readonly name: string;
  readonly signal: AbortSignal;
}

/** What a reader needs to know of the state of the run. */
interface Progress {
  readonly mark: string;
  readonly version: number;
  readonly hasEnded: boolean;
}

/** A page as it is sent. Its values are not on the heap. */
interface Page extends Pick<StreamOut, "Run" | "Next" | "Ended"> {
  readonly body: Buffer;
  readonly hasNews: boolean;
  /** The version that the state had before the page was read. */
  readonly version: number;
}

export async function readStream(exchange: Exchange, service: StateApi): Promise<Reply | undefined> {
  const { api, params } = exchange;
  const reader = { exchange, id: idOf(exchange), name: params["name"] ?? "", signal: signalOf(exchange) };
  const { hasSeenEnd, ...position } = positionOf(exchange);
  const waitMs = waitMsOf(exchange);
  await freshen(exchange);
  await api.memory.shared(api.node, ["is run", reader.id], () =>
    apart(service, async (own) => void (await loadRun(own, reader.id, { isStale: true }))),
  );
  if (!wantsEvents(exchange)) {
    const { body } = await awaitPage(reader, position, waitMs);
    return { status: 200, body, headers: { "Slct-Index": String(api.node.appliedIndex) } };
  }
  const { Run, Next, Ended } = await awaitPage(reader, { ...position, limit: 1 }, 0);
  // A browser connects again whenever a stream ends. This status stops it.
  if (hasSeenEnd && Ended && Next === position.from) return { status: 204, body: "" };
  beginEvents(exchange);
  try {
    await follow(reader, { ...position, run: Run });
  } catch (error) {
    if (reader.signal.aborted) return;
    if (!(error instanceof SlctError)) api.logger.warn({ event: "stream_ended", err: error }, "an event stream ended");
    exchange.res.http.write(`${errorText(error)}\n`);
  }
  exchange.res.http.end();
}

/** `Last-Event-ID` goes before the query, because a browser sends both when it connects again. */
function positionOf({ req, query }: Exchange): Position & { readonly hasSeenEnd: boolean } {
  const limit = wholeOf(query, "limit", { min: 1, max: pageMax, default: pageMax });
  const last = req.headers["last-event-id"];
  if (last !== undefined && last !== "") {
    const [, run, from, end] = /^([\d.-]+):(\d{1,15})(:end)?$/.exec(String(last)) ?? [];
    if (run === undefined) refuse("Last-Event-ID must be the ID of an event of this route.");
    return { run, from: Number(from), limit, hasSeenEnd: end !== undefined };
  }
  const from = query.get("from") ?? "0";
  if (!/^\d{1,15}$/.test(from)) refuse("from must be an offset: a whole number, at least 0.");
  return { run: filterOf(query, "run"), from: Number(from), limit, hasSeenEnd: false };
}

/** Sends pages until the run ends, the client leaves or the node stops. */
async function follow(reader: Reader, first: Position): Promise<void> {
  const { heartbeatMs } = reader.exchange.api;
  let position = await sendPage(reader, first, 0);
  while (position !== undefined) position = await sendPage(reader, position, heartbeatMs);
}

/** @returns where the next page begins, if one follows */
async function sendPage(reader: Reader, position: Position, waitMs: number): Promise<Position | undefined> {
  const { exchange, signal } = reader;
  const { node } = exchange.api;
  const sinceMs = node.nowMs();
  const { body, hasNews, Run, Next, Ended } = await awaitPage(reader, position, waitMs);
  if (!hasNews && waitMs > 0) {
    if (node.nowMs() - sinceMs < waitMs / 2) return undefined;
    // The node checks that it still reaches the leader, or a node that is cut off would stay silent for ever.
    await freshen(exchange);
  }
  await writeEvents(exchange, body, signal);
  return Ended ? undefined : { run: Run, from: Next, limit: position.limit };
}

/** Waits for a page with news. After a timeout the page is empty. @throws SlctError `not_found` */
async function awaitPage(reader: Reader, position: Position, waitMs: number): Promise<Page> {
  const { exchange, id, signal } = reader;
  const { node } = exchange.api;
  const endMs = node.nowMs() + waitMs;
  for (let { run } = position, before = -1; ;) {
    const page = await sharedPage(reader, { ...position, run });
    const leftMs = endMs - node.nowMs();
    // A wait that brings no change is over, or was cut short: its client has left, or the node stops.
    if (page.hasNews || leftMs <= 0 || page.version === before) return page;
    run = page.Run;
    before = page.version;
    await node.watch(id, { after: before }, { waitMs: leftMs, signal });
  }
}

/** One write wakes all readers of a stream, and they share the page. */
function sharedPage(reader: Reader, position: Position): Promise<Page> {
  const { exchange, id, name } = reader;
  const { node, memory } = exchange.api;
  const question = ["stream", id, name, position, wantsEvents(exchange), knowsForms(exchange.req)];
  return memory.shared(node, question, () => memory.streams.run(() => pageOf(reader, position)));
}

/** The end is read before the values, and the run again after them. So no value is missed, and none is of another run. */
async function pageOf(reader: Reader, position: Position): Promise<Page> {
  const { exchange, id, name } = reader;
  const { mark, version, hasEnded } = await progressOf(reader, position);
  const result = await exchange.api.node.chan(resultChannel(id), local);
  const values = await readPage(streamOf(exchange, id, name), position, mark);
  await progressOf(reader, { ...position, run: mark });
  const page = { ...values, Ended: (hasEnded || result.record?.chan.closed !== undefined) && !values.More };
  const { Run, Next, Ended, Values, Batches } = page;
  const textOf = (part: object) => inViewOf(exchange.req, JSON.stringify(part));
  const body = Buffer.from(wantsEvents(exchange) ? eventsOf(page, textOf) : textOf(page));
  return { Run, Next, Ended, body, version, hasNews: Values.length > 0 || Batches !== undefined || Ended };
}

/** The node of the exchange checks the right of the token. */
async function progressOf(reader: Reader, { run, from }: Position): Promise<Progress> {
  const { exchange, id } = reader;
  const { node } = exchange.api;
  const state = (await node.state(id, local)).record?.state;
  if (state === undefined) throw new SlctError("not_found", `There is no run ${JSON.stringify(id)}.`);
  const { createdAtMs, updatedAtMs, life, version, status } = state;
  const { restore } = node;
  const mark = runMark(markedTime(createdAtMs, restore?.mark), life);
  const progress = { mark, version, hasEnded: status === "done" || status === "failed" };
  if (run === undefined || isSameRun(run, mark)) return progress;
  if (restore === undefined || Math.floor(Number.parseFloat(run)) !== Math.floor(createdAtMs))
    throw new SlctError("not_found", replacedText(id), { Run: mark });
  const isOfBackup = isSameRun(run, runMark(markedTime(createdAtMs, restore.earlierMark), life));
  const hadEnded = progress.hasEnded && updatedAtMs <= restore.atMs;
  if (isOfBackup && (hadEnded || (await isInBackup(reader, from, restore)))) return progress;
  throw new SlctError("not_found", restoredText(id), { Run: mark });
}

/** Whether the backup has all values before `from`. Otherwise the reader may have got values that the restore has removed. */
async function isInBackup({ exchange, id, name }: Reader, from: number, { atMs }: Restore): Promise<boolean> {
  if (from === 0) return true;
  const { Values, Batches } = await readPage(streamOf(exchange, id, name, atMs), { from: from - 1, limit: 1 }, "");
  return Values.length > 0 || Batches !== undefined;
}

function restoredText(id: string): string {
  const cause = `The cluster was restored from a backup, which may lack values that this reader got of ${JSON.stringify(id)}.`;
  return `${cause} Drop them, and read the stream from the beginning.`;
}

/** The ID of an event consists of the run and the offset at which a reader continues. */
function eventsOf(page: StreamOut, textOf: (part: object) => string): string {
  const { Run, Values, Batches = [], Next, Ended } = page;
  const event = (one: { readonly Offset: number }) => `id: ${Run}:${one.Offset + 1}\ndata: ${textOf(one)}\n\n`;
  const text = [
    ...Values.map(event),
    ...Batches.map((batch) => `event: batch\n${event(batch)}`),
    Ended ? `event: end\nid: ${Run}:${Next}:end\ndata: ${JSON.stringify({ Run, Next })}\n\n` : "",
  ].join("");
  return text || `id: ${Run}:${Next}\n: still here\n\n`;
}
