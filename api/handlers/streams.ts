/**
 * `/run/{id}/stream/{name}`: what the steps of a run publish, as JSON pages or as server-sent events.
 *
 * It reads the records of this node and watches the state of the run, so a reader causes no entry in the log.
 */
import { SlctError } from "../../protocol/errors.js";
import { resultChannel } from "../../protocol/names.js";
import { pageMax } from "../../protocol/paths.js";
import { isSameRun, replacedText, runMark, type StreamOut } from "../../protocol/streams.js";
import type { Service } from "../../runs/service.js";
import { seeRun } from "../../runs/states.js";
import { readPage, type Range } from "../../runs/streams.js";
import type { State } from "../../select/types.js";
import { beginEvents, errorText, wantsEvents, writeEvents } from "../event-stream.js";
import { freshen, idOf, json, signalOf, waitMsOf, type Exchange, type Reply } from "../exchange.js";
import { streamOf } from "../run-service.js";
import { filterOf, wholeOf } from "../wire/query.js";
import { refuse } from "../wire/values.js";

interface Position extends Range {
  /** Undefined: the run that has the ID now. */
  readonly run: string | undefined;
}

interface Reader {
  readonly exchange: Exchange;
  readonly id: string;
  readonly name: string;
  readonly signal: AbortSignal;
}

const local = { stale: true, minIndex: 0 } as const;
/** Pages that are being read. One write wakes all readers of a stream, and they share the page and its text. */
const reading = new WeakMap<State, Map<string, Promise<StreamOut>>>();
const texts = new WeakMap<StreamOut, string>();

export async function readStream(exchange: Exchange, service: Service): Promise<Reply | undefined> {
  const { api, params } = exchange;
  const reader = { exchange, id: idOf(exchange), name: params["name"] ?? "", signal: signalOf(exchange) };
  const { hasSeenEnd, ...position } = positionOf(exchange);
  const waitMs = waitMsOf(exchange);
  await seeRun(service, reader.id);
  if (!wantsEvents(exchange)) return json(200, await awaitPage(reader, position, waitMs), api.node.appliedIndex);
  const first = await awaitPage(reader, position, 0);
  // A browser connects again whenever a stream ends. This status stops it.
  if (hasSeenEnd && first.Ended && first.Next === position.from) return { status: 204, body: "" };
  beginEvents(exchange);
  try {
    await follow(reader, first, position.limit);
  } catch (error) {
    if (reader.signal.aborted) return;
    if (!(error instanceof SlctError)) api.logger.warn({ event: "stream_ended", err: error }, "an event stream ended");
    exchange.res.write(`${errorText(error)}\n`);
  }
  exchange.res.end();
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

/** Ends with the run, or when the client leaves or the node stops. */
async function follow(reader: Reader, first: StreamOut, limit: number): Promise<void> {
  const { exchange, signal } = reader;
  const { node, heartbeatMs } = exchange.api;
  for (let page = first; ;) {
    await writeEvents(exchange, eventsOf(page), signal);
    if (page.Ended) return;
    const sinceMs = node.nowMs();
    page = await awaitPage(reader, { run: page.Run, from: page.Next, limit }, heartbeatMs);
    if (hasNews(page)) continue;
    if (node.nowMs() - sinceMs < heartbeatMs / 2) return;
    // A node that is cut off from the others would stay silent for ever.
    await freshen(exchange);
  }
}

/** After the wait the page is empty. @throws SlctError `not_found` */
async function awaitPage(reader: Reader, position: Position, waitMs: number): Promise<StreamOut> {
  const { exchange, id, signal } = reader;
  const { node } = exchange.api;
  const endMs = node.nowMs() + waitMs;
  for (let { run } = position, before = -1; ;) {
    const state = await stateOf(reader, run);
    run = markOf(state);
    const page = await sharedPage(reader, state, position);
    const leftMs = endMs - node.nowMs();
    // A wait that brings no change is over, or was cut short: its client has left, or the node stops.
    if (hasNews(page) || leftMs <= 0 || state.version === before) return page;
    before = state.version;
    await node.watch(id, { after: before }, { waitMs: leftMs, signal });
  }
}

/** The node of the exchange checks the right of the token. */
async function stateOf({ exchange, id }: Reader, run: string | undefined): Promise<State> {
  const state = (await exchange.api.node.state(id, local)).record?.state;
  if (state === undefined) throw new SlctError("not_found", `There is no run ${JSON.stringify(id)}.`);
  if (run === undefined || isSameRun(run, markOf(state))) return state;
  throw new SlctError("not_found", replacedText(id), { Run: markOf(state) });
}

function markOf({ createdAtMs, life }: State): string {
  return runMark(createdAtMs, life);
}

function sharedPage(reader: Reader, state: State, range: Range): Promise<StreamOut> {
  const pages = reading.get(state) ?? new Map<string, Promise<StreamOut>>();
  const key = `${range.from} ${range.limit} ${reader.name}`;
  const page = pages.get(key) ?? pageOf(reader, state, range).finally(() => pages.delete(key));
  reading.set(state, pages.set(key, page));
  return page;
}

/** The end is read before the values, and the run again after them. So no value is missed, and none is of another run. */
async function pageOf(reader: Reader, state: State, range: Range): Promise<StreamOut> {
  const { exchange, id, name } = reader;
  const result = await exchange.api.node.chan(resultChannel(id), local);
  const hasEnded = state.status === "done" || state.status === "failed" || result.record?.chan.closed !== undefined;
  const page = await readPage(streamOf(exchange, id, name), range, markOf(state));
  await stateOf(reader, page.Run);
  return { ...page, Ended: hasEnded && !page.More };
}

function hasNews({ Values, Batches, Ended }: StreamOut): boolean {
  return Values.length > 0 || Batches !== undefined || Ended;
}

/** The ID of an event is the run, and the offset at which a reader goes on. */
function eventsOf(page: StreamOut): string {
  const { Run, Values, Batches = [], Next, Ended } = page;
  const event = (one: { readonly Offset: number }) => `id: ${Run}:${one.Offset + 1}\ndata: ${JSON.stringify(one)}\n\n`;
  const text =
    texts.get(page) ??
    [
      ...Values.map(event),
      ...Batches.map((batch) => `event: batch\n${event(batch)}`),
      Ended ? `event: end\nid: ${Run}:${Next}:end\ndata: ${JSON.stringify({ Run, Next })}\n\n` : "",
    ].join("");
  texts.set(page, text);
  return text || `id: ${Run}:${Next}\n: still here\n\n`;
}
