/**
 * A `ChatTransport` of the AI SDK that talks to `chatHandler`. It repeats requests, and continues answers by offset.
 *
 * This file runs in a browser, so it imports only types from `ai`, and nothing from the rest of the SDK but a hash.
 */
import type { ChatRequestOptions, ChatTransport, UIMessage, UIMessageChunk } from "ai";
import { PageState } from "./page-state.ts";
import {
  fingerprintOfCall,
  keepAliveMs,
  lastEvent,
  turnOfAnswer,
  type ChatOut,
  type Decision,
  type Post,
} from "./posts.ts";

/** Options of a {@link DurableChatTransport}. */
export interface DurableChatTransportOptions {
  /** Requests go to this URL, followed by `/` and the ID of the chat. Default `/api/chat`. */
  readonly api?: string;
  /** Replaces the global `fetch`, for example to add credentials. */
  readonly fetch?: (url: string, init: RequestInit) => Promise<Response>;
  /** How long to try again while the server cannot be reached. Then the chat shows an error. Default 120,000. */
  readonly outageMsMax?: number;
  /**
   * `stop` of `useChat` also cancels the answer, even when its component unmounts. A reload or a closed tab still does
   * not. Default false.
   */
  readonly stopsModel?: boolean;
}

type Part = UIMessage["parts"][number];

interface Posted {
  /** The offset in the answer at which the page continues to read. */
  readonly from: number;
  /** The turn before, if the page lacks something of its answer. */
  readonly behind?: string | undefined;
}

interface OpenChat {
  readonly state: PageState;
  /** Resolves when the last post has its outcome. It never rejects. */
  posted: Promise<unknown>;
  /** How often `useChat` has resumed the chat. */
  resumes: number;
  /** Resolves when the page has stopped reading an answer. It never rejects. */
  reading: Promise<unknown>;
  /** The IDs of the approvals whose decisions the page has read. */
  readonly decided: Set<string>;
}

/** What {@link DurableChatTransport.decide} needs of the result of `useChat`. */
export interface DecidingChat {
  readonly id: string;
  readonly messages: readonly UIMessage[];
  resumeStream(options?: Pick<ChatRequestOptions, "headers">): Promise<void>;
}

interface Call {
  readonly chatId: string;
  readonly headers?: ChatRequestOptions["headers"] | undefined;
  readonly abortSignal?: AbortSignal | undefined;
}

/** A connection that is silent for this long counts as lost. */
const silenceMsMax = 3 * keepAliveMs;
/** A browser reports no progress of an upload until it is over. So an upload gets time for a speed as low as this. */
const uploadBytesPerMs = 20;
const pauseMsFirst = 100;
const pauseMsMax = 2000;
const passingStatuses = [408, 429, 502, 503, 504];

/**
 * Connects `useChat` to a `chatHandler` on your server. Give `useChat` the messages of {@link load} and `resume: true`.
 * Among the options of a request, only `headers` are sent.
 * @see docs/sdk/agents.md#a-chat-in-the-browser-typescript
 */
export class DurableChatTransport<Message extends UIMessage = UIMessage> implements ChatTransport<Message> {
  /** Tells `useChat` that a resumed stream gives the answer from its beginning. */
  readonly resumeStreamIsReplay = true;
  readonly #options: DurableChatTransportOptions;
  readonly #chats = new Map<string, OpenChat>();

  constructor(options: DurableChatTransportOptions = {}) {
    this.#options = options;
  }

  /** Reads the messages of a chat, up to the last one of the user. `resumeStream` adds its answer, finished or not. */
  async load(chatId: string): Promise<Message[]> {
    const chat = await this.#json<ChatOut>({ chatId });
    this.#chat(chatId).state.onLoad(chat, true);
    return chat.messages as Message[];
  }

  /**
   * Cancels the answer, whose stream then ends. An answer that waits for an approval has no open stream: call
   * `resumeStream` to show its end.
   */
  async stop(chatId: string): Promise<void> {
    const turn = await this.#lastTurn({ chatId });
    if (turn !== null) await this.#json({ chatId }, "", { action: "stop", turn });
  }

  /**
   * Sends the decision about a request for approval at once, even while the answer streams or other tools execute.
   *
   * Only the first decision counts.
   * @throws Error if the server refuses it, because the page is out of date
   */
  async decide(
    chat: DecidingChat,
    response: { readonly id: string; readonly approved: boolean; readonly reason?: string | undefined },
    options: Pick<ChatRequestOptions, "headers"> = {},
  ): Promise<void> {
    const { id, approved, reason } = response;
    const isAsking = (part: Part) => "toolCallId" in part && part.approval?.id === id;
    const message = chat.messages.findLast(({ parts }) => parts.some(isAsking));
    const part = message?.parts.find(isAsking);
    if (message === undefined || part === undefined) throw new Error("The chat shows no such request for approval.");
    const decisions = [{ id, approved, reason, call: shownCall(part) }];
    await this.#json({ chatId: chat.id, ...options }, "", {
      action: "decide",
      turn: turnOfAnswer(message.id),
      decisions,
    });
    // A message that was sent meanwhile has ended this answer, and shows that itself.
    const { posted, state } = this.#chat(chat.id);
    void posted.then(async () => {
      if (!state.lastTurn || state.lastTurn === turnOfAnswer(message.id)) await this.#showDecision(chat, id, options);
    });
  }

  /** The stream of an answer ends when the run waits only for decisions, which may have been just before this one. */
  async #showDecision(chat: DecidingChat, id: string, options: Pick<ChatRequestOptions, "headers">): Promise<void> {
    const open = this.#chat(chat.id);
    for (let reading; reading !== open.reading;) await (reading = open.reading);
    if (open.decided.has(id)) return;
    open.reading = chat.resumeStream(options).catch(() => undefined);
  }

  /** Called by `useChat`. Posts only the user's last message or the decisions: the history is on the server. */
  async sendMessages(
    options: Parameters<ChatTransport<Message>["sendMessages"]>[0],
  ): Promise<ReadableStream<UIMessageChunk>> {
    const { chatId, headers, abortSignal } = options;
    const messages = [...options.messages];
    const post = postOf(messages, options.trigger === "regenerate-message" || options.messageId !== undefined);
    const chat = this.#chat(chatId);
    // A disconnect does not abort the post, so that `stop` knows its outcome.
    const posted = chat.posted.then(() => this.#post({ chatId, headers }, post, messages));
    chat.posted = posted.catch(() => undefined);
    this.#stopAtAbort(options, () => posted.then(() => post.turn));
    const { from, behind } = await new Promise<Posted>((resolve, reject) => {
      abortSignal?.addEventListener("abort", () => reject(abortSignal.reason as Error));
      posted.then(resolve, reject);
    });
    if (behind !== undefined) await this.#finishAnswer(options, behind, options.messages);
    return this.#answer(options, post.turn, from);
  }

  /** Called by `useChat`. Gives the last answer from its beginning. */
  async reconnectToStream(
    options: Parameters<ChatTransport<Message>["reconnectToStream"]>[0],
  ): Promise<ReadableStream<UIMessageChunk> | null> {
    this.#chat(options.chatId).resumes += 1;
    const turn = await this.#lastTurn(options);
    if (turn === null) return null;
    this.#stopAtAbort(options, () => Promise.resolve(turn));
    return this.#answer(options, turn, 0);
  }

  #chat(chatId: string): OpenChat {
    const chat = this.#chats.get(chatId) ?? {
      state: new PageState(),
      posted: Promise.resolve(),
      resumes: 0,
      reading: Promise.resolve(),
      decided: new Set<string>(),
    };
    this.#chats.set(chatId, chat);
    return chat;
  }

  async #post(call: Call, post: Post, messages: readonly UIMessage[]): Promise<Posted> {
    if (post.action !== "ask") return this.#json(call, "", post);
    const { state } = this.#chat(call.chatId);
    const ask = { ...post, ...state.claimsOf(messages) };
    try {
      const { from } = await this.#json<Posted>(call, "", ask);
      const behind = state.behindIn(messages);
      state.onStarted(post.turn, messages);
      return { from, behind };
    } catch (error) {
      if (!(error instanceof Refused)) state.onUnknown(ask);
      throw error;
    }
  }

  /**
   * A new message has ended the answer before it, which the page may still show with its buttons. The stream of a transport
   * can only change the new answer, so this changes the page's own list. The next chunk makes the page show that. The answer
   * becomes a new object, because React does not draw a memoized component again for the same one.
   */
  async #finishAnswer(call: Call, turn: string, messages: readonly UIMessage[]): Promise<void> {
    try {
      const answer = await this.#json<UIMessage>(call, `?answer=${encodeURIComponent(turn)}`);
      const at = messages.findIndex(({ id }) => id === answer.id);
      if (at >= 0) Reflect.set(messages, at, { ...messages[at], parts: answer.parts });
      else if (answer.parts.length > 0 && Object.isExtensible(messages))
        (messages as UIMessage[]).splice(-1, 0, answer);
    } catch (error) {
      // The old turn may be deleted by now.
      if (!(error instanceof Refused)) throw error;
    }
  }

  /** `useChat` aborts a call at its `stop`, and also just before it resumes again. */
  #stopAtAbort({ chatId, headers, abortSignal }: Call, turnOf: () => Promise<string>): void {
    const chat = this.#chat(chatId);
    const stop = async () => {
      const { resumes } = chat;
      await Promise.resolve();
      if (chat.resumes === resumes) await this.#json({ chatId, headers }, "", { action: "stop", turn: await turnOf() });
    };
    // If the server cannot be told, the next message ends the answer.
    if (this.#options.stopsModel) abortSignal?.addEventListener("abort", () => void stop().catch(() => undefined));
  }

  async #lastTurn(call: Call): Promise<string | null> {
    const { state, posted } = this.#chat(call.chatId);
    await posted;
    if (!state.lastTurn) state.onLoad(await this.#json<ChatOut>(call), false);
    return state.lastTurn ?? null;
  }

  async #json<T>(call: Call, query = "", post?: Post): Promise<T> {
    const body = post && JSON.stringify(post);
    let text = "";
    const attempt = async (signal: AbortSignal, onProgress: () => void) => {
      const response = await this.#fetch(call, query, signal, body);
      text = "";
      for await (const piece of textOf(response)) {
        text += piece;
        onProgress();
      }
    };
    await this.#repeat(call, attempt, (body?.length ?? 0) / uploadBytesPerMs);
    return JSON.parse(text) as T;
  }

  #answer(call: Call, turn: string, from: number): ReadableStream<UIMessageChunk> {
    const chat = this.#chat(call.chatId);
    const { state, decided } = chat;
    const cancelled = new AbortController();
    const abortSignal = AbortSignal.any([cancelled.signal, ...(call.abortSignal ? [call.abortSignal] : [])]);
    const read = (chunks: ReadableStreamDefaultController<UIMessageChunk>) =>
      this.#repeat({ ...call, abortSignal }, async (signal, onProgress) => {
        const response = await this.#fetch(call, `?turn=${encodeURIComponent(turn)}&from=${from}`, signal);
        for await (const line of linesOf(response, onProgress)) {
          if (!line.startsWith("data: ")) continue;
          const data = line.slice("data: ".length);
          if (data === lastEvent) {
            state.onEnd(turn);
            return chunks.close();
          }
          const chunk = JSON.parse(data) as UIMessageChunk;
          if (chunk.type === "tool-approval-request") decided.delete(chunk.approvalId);
          if (chunk.type === "tool-approval-response") decided.add(chunk.approvalId);
          chunks.enqueue(chunk);
          from += 1;
          if (from === 1) state.onAnswer(turn);
        }
        throw new Error("the connection has closed before the end of the answer");
      });
    const start = (chunks: ReadableStreamDefaultController<UIMessageChunk>) => {
      const reading = read(chunks);
      chat.reading = reading.catch(() => undefined);
      return reading;
    };
    return new ReadableStream({ start, cancel: () => cancelled.abort() });
  }

  async #fetch({ chatId, headers: given }: Call, query: string, signal: AbortSignal, body?: string): Promise<Response> {
    const { api = "/api/chat", fetch = globalThis.fetch } = this.#options;
    const headers = new Headers(given);
    if (body !== undefined) headers.set("content-type", "application/json");
    const init = { headers, signal, ...(body !== undefined && { method: "POST", body }) };
    const response = await fetch(`${api}/${encodeURIComponent(chatId)}${query}`, init);
    if (response.ok) return response;
    const text = (await response.text()) || `The server has answered with the status ${response.status}.`;
    throw passingStatuses.includes(response.status) ? new Error(text) : new Refused(text);
  }

  /** Repeats `attempt` until it succeeds, is refused or aborted, or has made no progress for `outageMsMax`. */
  async #repeat(
    call: Call,
    attempt: (signal: AbortSignal, onProgress: () => void) => Promise<void>,
    uploadMs = 0,
  ): Promise<void> {
    const { outageMsMax = 120_000 } = this.#options;
    const { abortSignal = new AbortController().signal } = call;
    // Counted from the first failure, so that a device that wakes up gets the full time.
    let failingSinceMs: number | undefined;
    for (;;) {
      const lost = new AbortController();
      const watch = () => setTimeout(() => lost.abort(new Error("the server is silent")), silenceMsMax + uploadMs);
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
    return [{ id, approved, reason, call: shownCall(part) }];
  });
  if (message === undefined || decisions.length === 0)
    throw new Error("The last message must be the user's, or have a response to an approval request.");
  return { action: "decide", turn: turnOfAnswer(message.id), decisions };
}

function shownCall(part: Part): string {
  const toolName = part.type === "dynamic-tool" ? part.toolName : part.type.slice("tool-".length);
  return fingerprintOfCall({ toolName, input: "input" in part ? part.input : undefined });
}

/** `crypto.randomUUID` is missing on pages without HTTPS. */
function randomName(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(3)), (number) => number.toString(36)).join("");
}

async function* textOf({ body }: Response): AsyncGenerator<string> {
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let read = await reader?.read(); read?.done === false; read = await reader?.read()) yield read.value;
}

/** Gives only complete lines. */
async function* linesOf(response: Response, onProgress: () => void): AsyncGenerator<string> {
  let rest = "";
  for await (const text of textOf(response)) {
    onProgress();
    const lines = text.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
