/**
 * Calls of `/events`, the ordered feed of changes: page by page, or as a stream that reconnects by itself.
 *
 * The stream uses the WHATWG event-stream format (server-sent events).
 */
import type { EventOut, EventsOut, ProblemOut } from "../../../protocol/http/responses.ts";
import { sleep } from "../clock.ts";
import { isSlctError, SlctError } from "../../values/errors.ts";
import type { Duration } from "../../values/duration.ts";
import { legOf, type ReadOptions, type Requester } from "../http/request.ts";
import { problemError } from "../http/refusal.ts";
import type * as web from "../../values/web.ts";

/** Options of one page of events. */
export interface ListEventsOptions extends ReadOptions {
  /** Only events after this log index. Default 0: from the oldest event that the node keeps. */
  readonly after?: number;
  /** Only states and channels whose name begins with this. */
  readonly prefix?: string;
  /** How long to wait for the first event, at most 40 s. Default 0. */
  readonly wait?: Duration;
  /** The size of a page: 1–1000, default 1000. */
  readonly limit?: number;
}

/** Options of the stream of events. */
export interface EventsOptions {
  /** Only events after this log index. Default: from now on. */
  readonly after?: number;
  /** Only states and channels whose name begins with this. */
  readonly prefix?: string;
  /** Ends the iteration. */
  readonly signal?: web.AbortSignal;
}

/** These errors do not pass. After any other error, the stream is opened again. */
const lasting = ["compacted", "bad_request", "unauthorized", "forbidden", "node_too_old"] as const;
/** The pause between two connections of one stream. */
const reconnectMs = 500;

export type EventCalls = ReturnType<typeof eventCalls>;

export function eventCalls(requester: Requester) {
  const { transport } = requester;
  /** What the client knew of restores when it got its last page. */
  let lastPage: { readonly restore: string | undefined } | undefined;

  /** The current log index. With it, a stream that breaks before its first event can continue without a gap. */
  async function now(options: EventsOptions): Promise<number> {
    const query = { after: Number.MAX_SAFE_INTEGER, limit: 1 };
    const { headers } = await requester.send("GET", "/events", options, { query });
    return Number(headers.get("slct-index"));
  }

  return {
    /**
     * Reads one page of events.
     * @throws SlctError `compacted` when the node no longer keeps the events after `after`
     */
    async listEvents(options: ListEventsOptions = {}): Promise<readonly EventOut[]> {
      const { after, prefix, limit } = options;
      const content = { query: { after, prefix, limit }, waitMs: legOf(options.wait) };
      const before = lastPage;
      const { Events } = await requester.call<EventsOut>("GET", "/events", options, content).finally(() => {
        lastPage = { restore: transport.restore };
      });
      if (before !== undefined && after !== undefined) checkRestore(transport, before.restore, after);
      return Events;
    },

    /**
     * Yields each new event once, in order, until `signal` aborts.
     * @throws SlctError `compacted` if it has missed events, or the cluster was restored. Read the states again, and then follow the new events
     */
    async *events(options: EventsOptions = {}): AsyncGenerator<EventOut> {
      const { signal } = options;
      try {
        let seen = options.after ?? (await now(options));
        let lastConnection = options.after === undefined ? { restore: transport.restore } : undefined;
        const onOpen = () => {
          if (lastConnection !== undefined) checkRestore(transport, lastConnection.restore, seen);
          lastConnection = { restore: transport.restore };
        };
        for (;;) {
          try {
            for await (const { index, events } of connection(transport, options, { last: seen, onOpen })) {
              yield* events;
              seen = index;
            }
          } catch (error) {
            if (signal?.aborted || isSlctError(error, ...lasting)) throw error;
          }
          await sleep(transport.clock, reconnectMs, signal);
        }
      } catch (error) {
        if (!signal?.aborted) throw error;
      }
    },
  };
}

/**
 * Refuses an index from before a restore, because a restored cluster uses the indexes after its backup for other
 * events.
 * @param before the restore that the client knew of when it got the index `after`
 * @throws SlctError `compacted`
 */
function checkRestore({ restore }: Requester["transport"], before: string | undefined, after: number): void {
  const lastIndex = Number.parseInt(restore ?? "");
  if (restore === before || after <= lastIndex) return;
  const message = `The cluster was restored from a backup that ends at index ${lastIndex}, before your index ${after}.`;
  throw new SlctError("compacted", message, { details: { Floor: lastIndex + 1 } });
}

/** Reads one connection. Yields the events of one log index at a time. */
async function* connection(
  transport: Requester["transport"],
  options: EventsOptions,
  { last, onOpen }: { readonly last: number; readonly onOpen: () => void },
): AsyncGenerator<{ readonly index: number; readonly events: readonly EventOut[] }> {
  const { prefix } = options;
  const over = new AbortController();
  const signal = options.signal ? AbortSignal.any([options.signal, over.signal]) : over.signal;
  const headers = { accept: "text/event-stream", "last-event-id": String(last) };
  try {
    const call = { method: "GET", path: "/events", query: { prefix }, headers, signal, endless: true } as const;
    const response = await transport.open(call);
    onOpen();
    let events: EventOut[] = [];
    for await (const { event, data, id } of parts(response)) {
      if (event === "error") {
        const error = problemError(JSON.parse(data ?? "") as ProblemOut);
        // The token may have been rotated. Otherwise the next connection is refused.
        if (error.code === "unauthorized") return;
        throw error;
      }
      if (data !== undefined) events.push(transport.namespace.local(JSON.parse(data) as EventOut));
      // Only heartbeats and the last event of a log index have an ID.
      if (id !== undefined) yield { index: Number(id), events };
      if (id !== undefined) events = [];
    }
  } finally {
    over.abort();
  }
}

interface Part {
  readonly event: string;
  /** A heartbeat has no data. */
  readonly data: string | undefined;
  readonly id: string | undefined;
}

/** Splits a response into events. Ignores comments and unknown fields. */
async function* parts(response: Response): AsyncGenerator<Part> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  if (reader === undefined) return;
  let text = "";
  try {
    for (;;) {
      const { value, done } = await reader.read();
      if (done) return;
      text += value;
      for (let end = text.indexOf("\n\n"); end >= 0; end = text.indexOf("\n\n")) {
        const lines = text.slice(0, end).split("\n");
        text = text.slice(end + 2);
        const field = (name: string) => lines.find((line) => line.startsWith(`${name}: `))?.slice(name.length + 2);
        yield { event: field("event") ?? "message", data: field("data"), id: field("id") };
      }
    }
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}
