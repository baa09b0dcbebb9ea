/**
 * `/events`: the ordered feed of changes, as JSON pages or as server-sent events.
 *
 * Several events can have the same log index. Only the last of them carries an `id`, so a client that resumes misses
 * none.
 */
import type { Event } from "../../../cluster/node.ts";
import { beginEvents, errorText, wantsEvents, writeEvents } from "../../http/event-stream.ts";
import { freshen, json, signalOf, waitMsOf } from "../../exchange.ts";
import type { Exchange, Reply } from "../../exchange.ts";
import { SlctError } from "../../../protocol/errors.ts";
import { wholeOf } from "../../wire/query.ts";
import { eventOut } from "../../wire/responses.ts";
import { namePrefix, refuse } from "../../wire/values.ts";

const pageMax = 1000;
const anyIndex = { min: 0, max: Number.MAX_SAFE_INTEGER } as const;

export async function readEvents(exchange: Exchange): Promise<Reply | undefined> {
  const { api, query } = exchange;
  const prefix = namePrefix(query.get("prefix") ?? "", "prefix", api.rules.limits.idBytesMax);
  if (wantsEvents(exchange)) return streamEvents(exchange, prefix);
  const after = query.has("after") ? wholeOf(query, "after", { ...anyIndex, default: 0 }) : undefined;
  const waitMs = waitMsOf(exchange);
  const limit = wholeOf(query, "limit", { min: 1, max: pageMax, default: pageMax });
  await freshen(exchange);
  if (after !== undefined) checkStart(exchange, after);
  const events = await api.node.events({
    ...(after !== undefined && { after }),
    prefix,
    waitMs,
    limit,
    signal: signalOf(exchange),
  });
  return json(200, { Events: events.map(eventOut) }, api.node.appliedIndex);
}

/**
 * Streams the events after `Last-Event-ID`, or after `after`, or from now on. The stream ends when the client
 * disconnects or the node stops, and the client then reconnects with the last ID that it got. A heartbeat has an ID
 * too, so that the ID of a quiet stream does not grow old. The comment of a heartbeat comes last, because some readers
 * drop everything from a comment up to the blank line.
 */
async function streamEvents(exchange: Exchange, prefix: string): Promise<undefined> {
  const { api, req } = exchange;
  const res = exchange.res.http;
  await freshen(exchange);
  const signal = signalOf(exchange);
  let after = startOf(exchange);
  const read = async (waitMs: number) => {
    const seen = api.node.appliedIndex;
    checkStart(exchange, after);
    const page = await api.node.events({ after, prefix, waitMs, limit: pageMax, signal });
    // There is no event with this prefix up to `seen`.
    after = page.at(-1)?.index ?? Math.max(after, seen);
    return page.length > 0 ? eventText(page) : `id: ${after}\n: still here\n\n`;
  };
  /**
   * A browser never reconnects after an error status. So an event tells a reader that it has missed events, and it
   * continues.
   */
  const readOn = (waitMs: number) =>
    read(waitMs).catch((error: unknown) => {
      if (!(error instanceof SlctError) || error.code !== "compacted") throw error;
      after = Number(error.details["Floor"]);
      return `${errorText(error)}id: ${after}\n\n`;
    });
  // If this fails, the client gets a problem document, so nothing may be written before.
  let text = await (req.headers["last-event-id"] ? readOn(0) : read(0));
  beginEvents(exchange);
  try {
    while (!signal.aborted) {
      await writeEvents(exchange, text, signal);
      text = await readOn(api.heartbeatMs);
    }
  } catch (error) {
    if (signal.aborted) return;
    const isStopping = error instanceof SlctError && error.code === "no_leader";
    if (!isStopping) api.logger.warn({ event: "stream_ended", err: error }, "an event stream ended");
    res.write(isStopping ? await read(0).catch(() => "") : `${errorText(error)}\n`);
  }
  res.end();
}

function startOf({ api, req, query }: Exchange): number {
  const last = req.headers["last-event-id"];
  if (last === undefined || last === "") {
    return wholeOf(query, "after", { ...anyIndex, default: api.node.appliedIndex });
  }
  if (typeof last !== "string" || !/^\d{1,15}$/.test(last)) return refuse("Last-Event-ID must be a log index.");
  return Number(last);
}

/**
 * Refuses an index above the newest one. A client has one if the cluster was restored from a backup, or started with empty directories. The
 * largest number means "now".
 * @throws SlctError `compacted`
 */
function checkStart({ api, query }: Exchange, after: number): void {
  const index = api.node.appliedIndex;
  if (after <= index || after === anyIndex.max || query.get("consistency") === "stale") return;
  const message = `The newest index is ${index}, not ${after}. The cluster was restored from a backup, or started with empty directories.`;
  throw new SlctError("compacted", message, { Floor: index });
}

function eventText(events: readonly Event[]): string {
  let out = "";
  events.forEach((event, i) => {
    if (events[i + 1]?.index !== event.index) out += `id: ${event.index}\n`;
    out += `event: ${event.type}\ndata: ${JSON.stringify(eventOut(event))}\n\n`;
  });
  return out;
}
