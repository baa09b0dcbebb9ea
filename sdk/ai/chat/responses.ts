/**
 * The server's side of a durable chat: it turns the requests of posts.ts into calls of turns.ts. It keeps nothing in memory.
 */
import type { UIMessage } from "ai";
import type { Client } from "../../client.js";
import { accessOf } from "../../client/runs/access.js";
import { isSlctError } from "../../values/errors.js";
import type { DefinitionRef } from "../../values/reference.js";
import type * as web from "../../values/web.js";
import { follow } from "./answer.js";
import type { Turn } from "./chunks.js";
import { withShownError, type ChatHandlerOptions } from "./error-texts.js";
import { checkedName, readPost, Refusal } from "./asks.js";
import { keepAliveMs, lastEvent, type Post } from "./posts.js";
import { ask } from "./next-turn.js";
import { decide } from "./decisions.js";
import { findTurn, readChat, readShown, stop, type Chat, type TurnOptions } from "./turns.js";

const headers = { "cache-control": "no-store, no-transform", "x-content-type-options": "nosniff" };

/**
 * Makes the handler for the GET and POST requests of a `DurableChatTransport`. Each turn of a chat is one run of
 * `workflow`, which gets the messages so far and calls `runAgent`.
 *
 * The handler checks no rights: a request can read and control the chat with the key `chat`, and no other. So
 * authenticate first, and make the user a part of the key. A key has up to 100 letters, digits, `_`, `-` and `.`.
 *
 * It throws errors that are neither the page's fault nor an outage of the cluster, such as `forbidden`.
 * @remarks
 * The third argument of the handler has options for the run: `labels`, `headers`, `priority`, `timeout`, and `callback`
 * for `serve`.
 *
 * **A new message after a broken turn**
 *
 * - If the last turn is paused, the message cancels it, and its compensations execute. If its code is broken, it ends
 *   with the problem `owed`. If no worker has its version, it stays open until one compensates it.
 * - If the turn has not ended 10 s after its cancellation, it is left to end by itself. The chat keeps its running
 *   calls as errors: "It may have had its effect".
 * - If the turn was stopped or has failed while a tool executed, the page and the model get the result that the tool
 *   has returned.
 * - If the turn was retried or reset, its newest answer counts. If it was deleted, the chat continues after the turn
 *   before it, once the page is reloaded.
 *
 * Only the last turn can be retried, reset or forked, because no page would show the tool calls of an earlier one. A
 * retry by filter lists the earlier turns as refused. You can still finish their failed compensations.
 *
 * **Refused requests**
 *
 * After a turn that has failed because the model refused its request (400, 413, 415, 422 or `details.refused`), the
 * next turn first sends the whole chat. If the model refuses that too, the same step sends a second request without the
 * suspects. These are the messages of the user in those turns, and long outputs of their last tools. After two such
 * turns in a row, the answer before them is a suspect too.
 *
 * If the second request succeeds, the answer has a part of the type `data-slct-left-out`, with
 * `data: { messageIds, toolCallIds }`. Show it in your page. The chat itself keeps everything, and the next turn sends
 * all of it again.
 *
 * A chat that has outgrown the context of the model is refused in every turn. Shorten `messages` in your workflow, or
 * in `prepareStep`. If you copy messages, keep their fields `toldToModel`, `refusedByModel` and `approvalOfModel`,
 * which record what the model has seen.
 *
 * **How a chat is stored**
 *
 * - The turns share one history, which has each message once. So a turn costs its own size, however long the chat is. A
 *   worker caches 64 MiB of histories. Do not give the workflow `keep: "result"`.
 * - With a store for large values, a message has at most 32 MiB as JSON, which is a file of 24 MB. Without a store, it
 *   has at most 256 KiB.
 * - A chat has at most 1,000 turns and 100 MiB. The ID of a message has the same form as a key.
 * - A message can have texts, and files as `data:` URLs. Its metadata is dropped. Tools that execute in the browser are
 *   not supported.
 * - With the option `callback`, each turn has its own copy of the chat. Without a store, that copy keeps notes instead
 *   of long outputs above 2 MiB.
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
