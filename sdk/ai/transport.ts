/**
 * A `ChatTransport` of the AI SDK that talks to `chatHandler`. It repeats requests, and continues answers by offset.
 *
 * It runs in a browser, so it imports only types from `ai`, and nothing from the rest of the SDK.
 */
import type { ChatRequestOptions, ChatTransport, UIMessage, UIMessageChunk } from "ai";
import { keepAliveMs, lastEvent, turnOfAnswer, type ChatOut, type Decision, type Post } from "./posts.js";

/** Options of a {@link DurableChatTransport}. */
export interface DurableChatTransportOptions {
  /** Requests go to this URL, followed by `/` and the ID of the chat. Default `/api/chat`. */
  readonly api?: string;
  /** Replaces the global one, for example to add credentials. */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /** How long to try again while the server cannot be reached. Then the chat shows an error. Default 120,000. */
  readonly outageMsMax?: number;
}

interface Call {
  readonly chatId: string;
  readonly headers?: ChatRequestOptions["headers"] | undefined;
  readonly abortSignal?: AbortSignal | undefined;
}

/** A connection that is silent for so long counts as lost. */
const silenceMsMax = 3 * keepAliveMs;
const pauseMsFirst = 100;
const pauseMsMax = 2000;
const passingStatuses = [408, 429, 502, 503, 504];

/**
 * Connects `useChat` to a `chatHandler` on your server. Give `useChat` the messages of {@link load} and `resume: true`.
 * Of the options of a request, only `headers` are sent.
 */
export class DurableChatTransport<Message extends UIMessage = UIMessage> implements ChatTransport<Message> {
  readonly resumeStreamIsReplay = true;
  readonly #options: DurableChatTransportOptions;
  /** The last turn that each chat shows. After a post, it is known when the server has answered. */
  readonly #shown = new Map<string, Promise<string | null | undefined>>();

  constructor(options: DurableChatTransportOptions = {}) {
    this.#options = options;
  }

  /** Reads the messages of a chat, up to the last one of the user. `resumeStream` adds its answer, finished or not. */
  async load(chatId: string): Promise<Message[]> {
    return (await this.#load({ chatId })).messages as Message[];
  }

  /**
   * Cancels the answer, whose stream then ends. `stop` of `useChat` only disconnects, as a reload does.
   * An answer that waits for an approval has no open stream: call `resumeStream` to show its end.
   */
  async stop(chatId: string): Promise<void> {
    const turn = await this.#lastTurn({ chatId });
    if (turn !== null) await this.#json({ chatId }, { action: "stop", turn });
  }

  /** Called by `useChat`. Posts only the user's last message or the decisions: the history is on the server. */
  async sendMessages(
    options: Parameters<ChatTransport<Message>["sendMessages"]>[0],
  ): Promise<ReadableStream<UIMessageChunk>> {
    const post = postOf(options.messages, options.trigger === "regenerate-message" || options.messageId !== undefined);
    const { chatId, headers, abortSignal } = options;
    // A disconnect does not abort the post, so that `stop` knows its outcome.
    const posted = this.#json<{ from: number }>({ chatId, headers }, post);
    const before = this.#shown.get(chatId);
    const shown = posted.then(
      () => post.turn,
      (error) => (error instanceof Refused ? before : post.turn),
    );
    this.#shown.set(chatId, shown);
    const { from } = await new Promise<{ from: number }>((resolve, reject) => {
      abortSignal?.addEventListener("abort", () => reject(abortSignal.reason as Error));
      posted.then(resolve, reject);
    });
    return this.#answer(options, post.turn, from);
  }

  /** Called by `useChat`. Gives the last answer from its beginning. */
  async reconnectToStream(
    options: Parameters<ChatTransport<Message>["reconnectToStream"]>[0],
  ): Promise<ReadableStream<UIMessageChunk> | null> {
    const turn = await this.#lastTurn(options);
    return turn === null ? null : this.#answer(options, turn, 0);
  }

  async #load(call: Call): Promise<ChatOut> {
    const chat = await this.#json<ChatOut>(call);
    this.#shown.set(call.chatId, Promise.resolve(chat.turn));
    return chat;
  }

  async #lastTurn(call: Call): Promise<string | null> {
    return (await this.#shown.get(call.chatId)) ?? (await this.#load(call)).turn;
  }

  async #json<T>(call: Call, post?: Post): Promise<T> {
    let text = "";
    await this.#repeat(call, async (signal) => {
      text = await (await this.#fetch(call, "", signal, post)).text();
    });
    return JSON.parse(text) as T;
  }

  #answer(call: Call, turn: string, from: number): ReadableStream<UIMessageChunk> {
    const cancelled = new AbortController();
    const abortSignal = AbortSignal.any([cancelled.signal, ...(call.abortSignal ? [call.abortSignal] : [])]);
    const read = (chunks: ReadableStreamDefaultController<UIMessageChunk>) =>
      this.#repeat({ ...call, abortSignal }, async (signal, onProgress) => {
        const response = await this.#fetch(call, `?turn=${encodeURIComponent(turn)}&from=${from}`, signal);
        for await (const line of linesOf(response)) {
          onProgress();
          if (!line.startsWith("data: ")) continue;
          const data = line.slice("data: ".length);
          if (data === lastEvent) return chunks.close();
          chunks.enqueue(JSON.parse(data) as UIMessageChunk);
          from += 1;
        }
        throw new Error("the connection has closed before the end of the answer");
      });
    return new ReadableStream({ start: read, cancel: () => cancelled.abort() });
  }

  async #fetch({ chatId, headers: given }: Call, query: string, signal: AbortSignal, post?: Post): Promise<Response> {
    const { api = "/api/chat", fetch = globalThis.fetch } = this.#options;
    const headers = new Headers(given);
    if (post) headers.set("content-type", "application/json");
    const init = { headers, signal, ...(post && { method: "POST", body: JSON.stringify(post) }) };
    const response = await fetch(`${api}/${encodeURIComponent(chatId)}${query}`, init);
    if (response.ok) return response;
    const text = (await response.text()) || `The server has answered with the status ${response.status}.`;
    throw passingStatuses.includes(response.status) ? new Error(text) : new Refused(text);
  }

  /** Repeats `attempt` until it succeeds, is refused or aborted, or has made no progress for `outageMsMax`. */
  async #repeat(call: Call, attempt: (signal: AbortSignal, onProgress: () => void) => Promise<void>): Promise<void> {
    const { outageMsMax = 120_000 } = this.#options;
    const { abortSignal = new AbortController().signal } = call;
    // Counted from the first failure, so that a device that wakes up gets the full time.
    let failingSinceMs: number | undefined;
    for (;;) {
      const lost = new AbortController();
      const watch = () => setTimeout(() => lost.abort(new Error("the server is silent")), silenceMsMax);
      let silence = watch();
      try {
        return await attempt(AbortSignal.any([abortSignal, lost.signal]), () => {
          failingSinceMs = undefined;
          clearTimeout(silence);
          silence = watch();
        });
      } catch (cause) {
        abortSignal.throwIfAborted();
        if (cause instanceof Refused) throw cause;
        failingSinceMs ??= performance.now();
        if (performance.now() - failingSinceMs >= outageMsMax)
          throw new Error("The server cannot be reached.", { cause });
      } finally {
        clearTimeout(silence);
        lost.abort();
      }
      const pauseMs = Math.min(pauseMsFirst + (performance.now() - failingSinceMs), pauseMsMax);
      await new Promise((resolve) => setTimeout(resolve, pauseMs * (0.5 + Math.random() / 2)));
    }
  }
}

/** The server would refuse the same request again. */
class Refused extends Error {}

/** @param isAgain the user's message was sent before, and gets another answer */
function postOf(messages: readonly UIMessage[], isAgain: boolean): Post {
  const message = messages.at(-1);
  if (message?.role === "user") return { action: "ask", turn: isAgain ? randomName() : message.id, message };
  const decisions = (message?.parts ?? []).flatMap((part): Decision[] => {
    if (!("toolCallId" in part) || part.state !== "approval-responded") return [];
    const { id, approved, reason } = part.approval;
    return [{ id, approved, reason }];
  });
  if (message === undefined || decisions.length === 0)
    throw new Error("The last message must be the user's, or have a response to an approval request.");
  return { action: "decide", turn: turnOfAnswer(message.id), decisions };
}

/** `crypto.randomUUID` is missing on pages without HTTPS. */
function randomName(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(3)), (number) => number.toString(36)).join("");
}

/** Gives only complete lines. */
async function* linesOf({ body }: Response): AsyncGenerator<string> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) {
    const lines = read.value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
