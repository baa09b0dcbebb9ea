/**
 * The server's side of a durable chat: it turns the GET and POST requests of a page into starts, reads, decisions and
 * cancellations of the chat's runs. It keeps nothing in memory.
 */
import type { UIMessage } from "ai";
import type { Client } from "../../client.ts";
import { accessOf } from "../../client/runs/access.ts";
import { isSlctError } from "../../values/errors.ts";
import type { DefinitionRef } from "../../values/reference.ts";
import type * as web from "../../values/web.ts";
import { follow } from "./answer.ts";
import type { Turn } from "./chunks.ts";
import { withShownError, type ChatHandlerOptions } from "./error-texts.ts";
import { checkedName, readPost, Refusal } from "./asks.ts";
import { keepAliveMs, lastEvent, type Post } from "./posts.ts";
import { ask } from "./next-turn.ts";
import { decide } from "./decisions.ts";
import { findTurn, readChat, readShown, stop, type Chat, type TurnOptions } from "./turns.ts";

const headers = { "cache-control": "no-store, no-transform", "x-content-type-options": "nosniff" };

/**
 * Makes the handler for the GET and POST requests of a `DurableChatTransport`. Each turn of a chat is one run of
 * `workflow`, which gets the messages so far and calls `runAgent`.
 *
 * The handler checks no rights: a request can read and control the chat with the key `chat`. A key has up to 100
 * letters, digits, `_`, `-` and `.`.
 *
 * It throws errors that are neither the page's fault nor an outage of the cluster, such as `forbidden`.
 * @remarks
 * The third argument of the handler has options for the run: `labels`, `headers`, `priority`, `timeout`, and `callback`
 * for `serve`. With `callback`, each turn has its own copy of the chat, which without a store for large values keeps
 * notes in place of long outputs above 2 MiB.
 * @see docs/sdk/agents.md#a-chat-in-the-browser-typescript
 */
export function chatHandler(
  client: Client,
  workflow: DefinitionRef<UIMessage[], unknown> | string,
  { onError }: ChatHandlerOptions = {},
): (request: web.Request, chat: string, options?: TurnOptions) => Promise<web.Response> {
  return async (request, given, options = {}) => {
    const access = accessOf(client);
    if (access === undefined) throw new TypeError("chatHandler: the client must be one that createClient has made");
    try {
      const key = checkedName(given, "The key of a chat");
      return await respond({ client, access, workflow, options, onError, key, signal: request.signal }, request);
    } catch (error) {
      if (error instanceof Refusal) return new Response(error.message, { status: error.status, headers });
      if (!request.signal.aborted && !isOutage(error)) throw error;
      return new Response("The service is not available.", { status: 503, headers });
    }
  };
}

async function respond(chat: Chat, request: Request): Promise<Response> {
  const hasStore = () => chat.access.store.exists({ signal: chat.signal });
  if (request.method === "POST")
    return Response.json({ from: await act(chat, await readPost(request, hasStore)) }, { headers });
  if (request.method !== "GET")
    return new Response("Use GET or POST.", { status: 405, headers: { allow: "GET, POST" } });
  const query = new URL(request.url).searchParams;
  const turnIn = (name: string) => findTurn(chat, checkedName(query.get(name), "The name of a turn"));
  if (query.has("answer")) return Response.json(await readShown(chat, await turnIn("answer")), { headers });
  if (!query.has("turn")) return Response.json(await readChat(chat), { headers });
  const from = query.get("from") ?? "0";
  if (!/^\d{1,15}$/.test(from)) throw new Refusal(400, "The offset must be a whole number from 0.");
  const turn = await turnIn("turn");
  return new Response(events(chat, turn, Number(from)).pipeThrough(new TextEncoderStream()), {
    headers: { ...headers, "content-type": "text/event-stream", "x-accel-buffering": "no" },
  });
}

/** @returns the offset in the answer at which the page continues to read */
async function act(chat: Chat, post: Post): Promise<number> {
  switch (post.action) {
    case "ask":
      return ask(chat, post).then(() => 0);
    case "decide":
      return decide(chat, await findTurn(chat, post.turn), post.decisions);
    case "stop":
      return stop(chat, await findTurn(chat, post.turn)).then(() => 0);
  }
}

/** The stream reads only as fast as the page does. A page that leaves ends the reading, and not the run. */
function events(chat: Chat, turn: Turn, from: number): ReadableStream<string> {
  const left = new AbortController();
  const signal = AbortSignal.any([chat.signal, left.signal]);
  const pieces = follow({ ...chat, signal }, turn);
  let offset = 0;
  return new ReadableStream({
    async pull(out) {
      const keepAlive = setInterval(() => out.enqueue(":\n\n"), keepAliveMs);
      const onLeft = () => clearInterval(keepAlive);
      signal.addEventListener("abort", onLeft);
      try {
        let next = await pieces.next();
        while (!next.done && offset++ < from) next = await pieces.next();
        out.enqueue(`data: ${next.done ? lastEvent : JSON.stringify(withShownError(next.value, chat))}\n\n`);
        if (next.done) out.close();
      } catch (error) {
        if (!signal.aborted && !isOutage(error)) throw error;
        // Without the last event, the page connects again.
        if (!left.signal.aborted) out.close();
      } finally {
        onLeft();
        signal.removeEventListener("abort", onLeft);
      }
    },
    cancel: () => left.abort(),
  });
}

function isOutage(error: unknown): boolean {
  return isSlctError(error) && (error.code === "unreachable" || [429, 503, 504].includes(error.status ?? 0));
}
