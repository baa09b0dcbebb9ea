/**
 * What the users of the soak test do with its agent: over a stream and signals, and through a chat.
 */
import { deepStrictEqual as same, ok } from "node:assert";
import { readUIMessageStream, simulateReadableStream, type UIMessage, type UIMessageChunk } from "ai";
import { chatHandler } from "slct/ai";
import { DurableChatTransport } from "slct/ai/chat";
import { answers, greeting } from "./agent.ts";
import { finish, patienceMs, type Story, type World } from "./world.ts";

/** This text is too large to be sent with each step, so it makes a chat store its history apart. */
const longText = "Please refund. ".repeat(400);

async function refund(world: World, n: number): Promise<void> {
  const { client } = world;
  const { id } = await client.start("agent", longText, { id: `${n}` });
  const chunks: UIMessageChunk[] = [];
  for await (const { value } of client.subscribe<UIMessageChunk>(id, "ui")) {
    chunks.push(value);
    if (value.type === "tool-approval-request")
      await client.run(id).tell(`approve-${value.approvalId}`, true, { requestId: value.toolCallId });
  }
  same(textsOf(await messageOf(simulateReadableStream({ chunks }))), Object.values(answers));
  same(await finish(world, id, ["ask", "refund", "answer"]), answers.answer);
}

async function chat({ client }: World, n: number): Promise<void> {
  const chatId = `${n}`;
  const handler = chatHandler(client, "greeter");
  const transport = new DurableChatTransport({
    api: "http://127.0.0.1/chat",
    fetch: (url, init) => handler(new Request(url, init), chatId),
    outageMsMax: patienceMs,
  });
  const messages: UIMessage[] = [];
  for (const text of [longText, "Thanks.", "Goodbye."]) {
    messages.push({ id: `${messages.length}`, role: "user", parts: [{ type: "text", text }] });
    const turn = { chatId, messages, messageId: undefined, abortSignal: undefined };
    const answer = await messageOf(await transport.sendMessages({ ...turn, trigger: "submit-message" }));
    same(textsOf(answer), [greeting(messages.length)]);
    same((await transport.load(chatId)).map(textsOf), messages.map(textsOf));
    messages.push(answer);
  }
}

async function messageOf(stream: ReadableStream<UIMessageChunk>): Promise<UIMessage> {
  let message: UIMessage | undefined;
  for await (message of readUIMessageStream({ stream }));
  ok(message, "the answer is empty");
  return message;
}

function textsOf(message: UIMessage): string[] {
  return message.parts.flatMap((part) => (part.type === "text" ? part.text : []));
}

export const chatStories: Readonly<Record<string, Story>> = { agent: refund, chat };
