/**
 * A browser tab with the chat, and what its user does. It has the class behind `useChat`, set up as the manual says.
 */
import { AbstractChat, isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses } from "ai";
import type { ChatState, ChatStatus, UIMessage } from "ai";
import { DurableChatTransport } from "../../sdk/ai/chat.ts";
import type { Post } from "../../sdk/ai/chat/posts.ts";
import type { Action } from "./case.ts";
import { chatKey, type Stage } from "./stage.ts";
import type { Input } from "./tools.ts";

/** What a tab shows at one moment. */
export interface Page {
  readonly tab: string;
  readonly loadedMs: number;
  readonly status: ChatStatus;
  readonly error: string | undefined;
  readonly messages: readonly UIMessage[];
}

class Chat extends AbstractChat<UIMessage> {}

export class Tab {
  readonly #name: string;
  readonly #stage: Stage;
  readonly #loadedMs: number;
  readonly #transport = new DurableChatTransport({ fetch: (url, init) => this.#fetch(url, init) });
  readonly #chat: Chat;
  /** Node.js passes an abort on to a request only while something refers to that request. */
  readonly #requests: Request[] = [];
  #isClosed = false;

  constructor(name: string, stage: Stage) {
    this.#name = name;
    this.#stage = stage;
    this.#loadedMs = stage.history.now();
    let ids = 0;
    this.#chat = new Chat({
      id: chatKey,
      transport: this.#transport,
      state: newState(),
      generateId: () => `${name}-${++ids}`,
      sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses,
      onError: ({ message }) => this.#note(`shows the error "${message}"`),
    });
  }

  get page(): Page {
    const { status, error, messages } = this.#chat;
    return { tab: this.#name, loadedMs: this.#loadedMs, status, error: error?.message, messages };
  }

  async load(): Promise<void> {
    this.#note("loads the chat");
    this.#chat.messages = await this.#transport.load(chatKey);
    this.#stage.begin(this.#chat.resumeStream());
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#chat.stop();
  }

  /** The user can write while an answer streams, but not while the page submits. */
  async send(text: string): Promise<void> {
    if (this.#chat.status === "submitted") return;
    this.#note(`sends ${text}`);
    await this.#chat.sendMessage({ text });
  }

  /** `useChat` would put the old answer back if it still read that. */
  async regenerate(): Promise<void> {
    if (this.#chat.messages.length === 0 || this.#chat.status === "submitted") return;
    this.#note("regenerates");
    await this.#chat.stop();
    await this.#chat.regenerate();
  }

  async stop(): Promise<void> {
    this.#note("stops");
    await this.#transport.stop(chatKey).catch((error: Error) => this.#note(`is refused: ${error.message}`));
    if (this.#chat.status === "ready" && this.#questions().length > 0) await this.#chat.resumeStream();
  }

  async decide(approved: boolean, { choice, isVariant }: Action): Promise<void> {
    const { history } = this.#stage;
    const questions = this.#questions();
    const question = questions[choice % questions.length];
    if (question === undefined) return;
    // This would make a new list of messages, and a transport can reach only the one with which the page has submitted.
    if (isVariant && this.#chat.status === "submitted") return;
    const { id, order } = question;
    history.add({ is: "click", order, approved });
    this.#note(`${approved ? "approves" : "denies"} ${order} by ${isVariant ? "addToolApprovalResponse" : "decide"}`);
    if (isVariant) return this.#chat.addToolApprovalResponse({ id, approved });
    await this.#transport.decide(this.#chat, { id, approved }).then(
      () => history.add({ is: "decided", order }),
      (error: Error) => this.#note(`is refused: ${error.message}`),
    );
  }

  #questions(): { readonly id: string; readonly order: number }[] {
    const calls = this.#chat.messages.flatMap(({ parts }) => parts.filter(isToolUIPart));
    return calls.flatMap((call) =>
      call.state === "approval-requested" ? { id: call.approval.id, order: (call.input as Input).order } : [],
    );
  }

  /** The transport would repeat a request that throws after a real pause, so each request gets a response. */
  async #fetch(url: string, init: RequestInit): Promise<Response> {
    const { handler, history } = this.#stage;
    if (this.#isClosed) return new Response("The tab is closed.", { status: 410 });
    const request = new Request(`http://shop${url}`, init);
    this.#requests.push(request);
    const posts = init.method === "POST" ? 1 : 0;
    this.#stage.openPosts += posts;
    try {
      const response = await handler(request, chatKey);
      if (response.ok && typeof init.body === "string") {
        const { action, turn } = JSON.parse(init.body) as Post;
        history.add({ is: "post", tab: this.#name, action, turn });
        this.#note(`has posted its ${action}`);
      }
      return response;
    } catch (error) {
      history.add({ is: "escape", error });
      return new Response("The handler has thrown.", { status: 500 });
    } finally {
      this.#stage.openPosts -= posts;
    }
  }

  #note(sentence: string): void {
    if (!this.#isClosed) this.#stage.history.note(`${this.#name} ${sentence}`);
  }
}

/** As in React, each change makes a new list. */
function newState(): ChatState<UIMessage> {
  const state: ChatState<UIMessage> = {
    status: "ready",
    error: undefined,
    messages: [],
    snapshot: (value) => structuredClone(value),
    pushMessage(message) {
      state.messages = [...state.messages, structuredClone(message)];
    },
    popMessage() {
      state.messages = state.messages.slice(0, -1);
    },
    replaceMessage(index, message) {
      state.messages = state.messages.with(index, structuredClone(message));
    },
  };
  return state;
}
