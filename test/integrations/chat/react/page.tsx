/**
 * A page that uses React's `useChat` as docs/sdk/agents.md shows it. Its address may have `?stopsModel`. With `?useChat`, it
 * sends decisions with the functions of `useChat`.
 */
import { useChat, type UseChatHelpers } from "@ai-sdk/react";
import { getToolName, isToolUIPart, lastAssistantMessageIsCompleteWithApprovalResponses, type UIMessage } from "ai";
import { memo, StrictMode, useRef } from "react";
import { createRoot } from "react-dom/client";
import { DurableChatTransport } from "../../../../sdk/ai/chat.ts";

type Decide = UseChatHelpers<UIMessage>["addToolApprovalResponse"];

const stopsModel = new URLSearchParams(location.search).has("stopsModel");
const decidesByHook = new URLSearchParams(location.search).has("useChat");
const transport = new DurableChatTransport({ api: "/api/chat", stopsModel });

function Chat({ id, messages }: { id: string; messages: UIMessage[] }) {
  const chat = useChat({
    id,
    messages,
    transport,
    resume: true,
    ...(decidesByHook && { sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses }),
  });
  const decide: Decide = decidesByHook ? chat.addToolApprovalResponse : (decision) => transport.decide(chat, decision);
  const text = useRef<HTMLInputElement>(null);
  const photo = useRef<HTMLInputElement>(null);

  async function send() {
    const files = photo.current?.files;
    await chat.sendMessage({ text: text.current?.value ?? "", ...(files && { files }) });
  }

  async function catchUp() {
    chat.setMessages(await transport.load(id));
    await chat.resumeStream();
  }

  return (
    <>
      {chat.messages.map((message) => (
        <Message key={message.id} message={message} decide={decide} />
      ))}
      {chat.error && <p role="alert">{chat.error.message}</p>}
      <p role="status">{chat.status}</p>
      <input ref={text} aria-label="Your message" />
      {/* A new key empties the input after each message. */}
      <input ref={photo} key={chat.messages.length} aria-label="Photo" type="file" />
      <button onClick={() => void send()}>Send</button>
      <button onClick={() => void chat.stop()}>Stop</button>
      <button onClick={() => void catchUp()}>Catch up</button>
    </>
  );
}

/** As in most applications, a message is drawn again only if its object is a new one. */
const Message = memo(({ message, decide }: { message: UIMessage; decide: Decide }) => (
  <article>
    {message.parts.map((part, at) => (
      <Part key={at} part={part} decide={decide} />
    ))}
  </article>
));

function Part({ part, decide }: { part: UIMessage["parts"][number]; decide: Decide }) {
  if (part.type === "text") return <p>{part.text}</p>;
  if (part.type === "file") return <img src={part.url} alt={part.filename} width={100} />;
  if (!isToolUIPart(part)) return null;
  return (
    <p>
      {getToolName(part)} {part.state} {typeof part.output === "string" && part.output}
      {part.state === "approval-requested" && (
        <button onClick={() => void decide({ id: part.approval.id, approved: true })}>Approve</button>
      )}
    </p>
  );
}

const id = location.pathname.slice(1);
const messages = await transport.load(id);
const root = createRoot(document.body.appendChild(document.createElement("main")));
root.render(
  <StrictMode>
    <Chat id={id} messages={messages} />
    <button onClick={() => root.unmount()}>Unmount</button>
  </StrictMode>,
);
