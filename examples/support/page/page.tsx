/**
 * The chat page, in Preact. With React, `useChat` of @ai-sdk/react replaces the class `Chat`.
 */
import { AbstractChat, getToolName, isToolUIPart } from "ai";
import type { ChatInit, ChatState, DynamicToolUIPart, ToolUIPart, UIMessage } from "ai";
import { render } from "preact";
import { DurableChatTransport } from "slct/ai/chat";

/** The AI SDK's chat, with a state that draws the page after each change. */
class Chat extends AbstractChat<UIMessage> {
  constructor(options: ChatInit<UIMessage>) {
    const fields: ChatState<UIMessage> = {
      status: "ready",
      error: undefined,
      messages: [],
      snapshot: (value) => structuredClone(value),
      pushMessage: (message) => (state.messages = [...state.messages, message]),
      popMessage: () => (state.messages = state.messages.slice(0, -1)),
      replaceMessage: (index, message) => (state.messages = state.messages.with(index, message)),
    };
    const state = new Proxy(fields, { set: (...change) => (drawSoon(), Reflect.set(...change)) });
    super({ ...options, state });
  }

  fail = (error: Error): void => this.setStatus({ status: "error", error });
}

// The ID is in the address, so a reload finds the same chat.
const id = new URLSearchParams(location.search).get("chat") ?? crypto.randomUUID().slice(0, 13);
history.replaceState(null, "", `?chat=${encodeURIComponent(id)}`);

const transport = new DurableChatTransport({ api: "/api/chat" });
const chat = new Chat({ id, transport });
const suggestions = ["Where is order 1043?", "Please refund order 1042"];
const toolTitles: Record<string, string> = {
  lookUpOrder: "Look up order",
  trackParcel: "Track the parcel of order",
  refund: "Refund order",
};
const toolStates: Record<string, string> = {
  "approval-requested": "needs approval",
  "output-available": "done",
  "output-error": "failed",
  "output-denied": "denied",
};
let isLoading = true;
let frame: number | undefined;

const isBusy = () => isLoading || chat.status === "submitted" || chat.status === "streaming";
const focusInput = () => document.querySelector("input")?.focus();

/** Shows what the server has: the earlier turns, and the last answer as far as it is. */
async function load(): Promise<void> {
  try {
    chat.messages = await transport.load(id);
  } finally {
    isLoading = false;
  }
  if (chat.messages.length > 0) await chat.resumeStream();
}

async function send(text: string): Promise<void> {
  if (isBusy() || text.trim() === "") return;
  document.querySelector("form")?.reset();
  focusInput();
  await chat.sendMessage({ text });
}

function Page() {
  const onSubmit = (event: Event) => {
    event.preventDefault();
    send(document.querySelector("input")?.value ?? "").catch(chat.fail);
  };
  return (
    <>
      <header>
        <h1>Support</h1>
        <a href="/">New chat</a>
      </header>
      <main>
        <div role="log" aria-label="Messages" aria-busy={isBusy()}>
          {chat.messages.map((message) => (
            <Message key={message.id} {...message} />
          ))}
        </div>
        {chat.messages.length === 0 && !isLoading && <Welcome />}
        <p role="status">{isBusy() && !isLoading && "Working…"}</p>
        {chat.status === "error" && (
          <p role="alert">
            {chat.error?.message} <button onClick={() => location.reload()}>Reload</button>
          </p>
        )}
        <form onSubmit={onSubmit}>
          <input name="text" aria-label="Your message" placeholder="Ask about an order" autocomplete="off" autofocus />
          {isBusy() && !isLoading ? (
            <button key="stop" type="button" onClick={() => void transport.stop(id).then(focusInput, chat.fail)}>
              Stop
            </button>
          ) : (
            <button key="send" class="primary" disabled={isLoading}>
              Send
            </button>
          )}
        </form>
      </main>
    </>
  );
}

function Welcome() {
  return (
    <section>
      <h2>How can we help?</h2>
      <p>Reload the page or kill the worker at any time. The answer goes on.</p>
      {suggestions.map((text) => (
        <button onClick={() => void send(text).catch(chat.fail)}>{text}</button>
      ))}
    </section>
  );
}

function Message({ role, parts }: UIMessage) {
  return (
    <article class={role} aria-label={role === "user" ? "You" : "Agent"}>
      {parts.some(({ type }) => type === "data-slct-left-out") && (
        <p role="note">The model has refused some of the earlier messages, so it has answered without them.</p>
      )}
      {parts.map((part) => (part.type === "text" ? <p>{part.text}</p> : isToolUIPart(part) && <ToolCall {...part} />))}
    </article>
  );
}

function ToolCall(part: ToolUIPart | DynamicToolUIPart) {
  const name = getToolName(part);
  const decide = (approved: boolean) => () => {
    if (part.approval) transport.decide(chat, { id: part.approval.id, approved }).catch(chat.fail);
    focusInput();
  };
  return (
    <div class={`tool ${part.state}`}>
      <span>
        {Object.hasOwn(toolTitles, name) ? toolTitles[name] : name}{" "}
        {String((part.input as { order?: number } | undefined)?.order ?? "")}
      </span>
      <b>{toolStates[part.state] ?? "running"}</b>
      {part.state === "approval-requested" && (
        <div>
          <button class="primary" onClick={decide(true)}>
            Approve
          </button>
          <button onClick={decide(false)}>Deny</button>
        </div>
      )}
    </div>
  );
}

function drawSoon(): void {
  frame ??= requestAnimationFrame(() => {
    frame = undefined;
    const isAtEnd = innerHeight + scrollY >= document.documentElement.scrollHeight - 40;
    render(<Page />, document.body);
    if (isAtEnd) scrollTo(0, document.documentElement.scrollHeight);
  });
}

drawSoon();
load().catch(chat.fail);
