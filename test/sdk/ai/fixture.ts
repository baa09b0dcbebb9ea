/** A model that follows a script, and the stream `ui` as the AI SDK reads it. */
import { readUIMessageStream, simulateReadableStream, type UIMessage, type UIMessageChunk } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import type { Client } from "../../../sdk/client.js";

type Streamed = Awaited<ReturnType<MockLanguageModelV4["doStream"]>>["stream"];
export type Part = Streamed extends ReadableStream<infer One> ? One : never;

export const say = (...words: string[]): Part[] => [
  { type: "text-start", id: "t" },
  ...words.map((delta): Part => ({ type: "text-delta", id: "t", delta })),
  { type: "text-end", id: "t" },
];

export function call(toolCallId: string, toolName: string, input: unknown = {}): Part & { type: "tool-call" } {
  return { type: "tool-call", toolCallId, toolName, input: typeof input === "string" ? input : JSON.stringify(input) };
}

export const finish = (unified: "stop" | "tool-calls" | "length"): Part => ({
  type: "finish",
  finishReason: { unified, raw: unified },
  usage: {
    inputTokens: { total: 10, noCache: 10, cacheRead: 0, cacheWrite: 0 },
    outputTokens: { total: 3, text: 3, reasoning: 0 },
  },
});

/** Gives the answers in order after each message of the user, so a repeated call gets the same one. */
export function scripted(...answers: readonly (readonly Part[])[]): MockLanguageModelV4 {
  return new MockLanguageModelV4({
    doStream: ({ prompt }) => {
      const turn = prompt.slice(prompt.findLastIndex(({ role }) => role === "user"));
      const parts = answers[turn.filter(({ role }) => role === "assistant").length] ?? [];
      const reason = parts.some(({ type }) => type === "tool-call") ? "tool-calls" : "stop";
      const chunks = parts.at(-1)?.type === "finish" ? [...parts] : [...parts, finish(reason)];
      return Promise.resolve({ stream: streamOf(chunks) });
    },
  });
}

export function streamOf<T>(chunks: T[]): ReadableStream<T> {
  return simulateReadableStream({ chunks, initialDelayInMs: null, chunkDelayInMs: null });
}

/** Reads until the run ends. @param onChunk may answer it */
export async function chunksOf(
  client: Client,
  id: string,
  onChunk?: (chunk: UIMessageChunk) => unknown,
): Promise<UIMessageChunk[]> {
  const chunks: UIMessageChunk[] = [];
  for await (const { value } of client.subscribe<UIMessageChunk>(id, "ui")) {
    chunks.push(value);
    await onChunk?.(value);
  }
  return chunks;
}

export async function messageOf(chunks: UIMessageChunk[]): Promise<UIMessage> {
  let last: UIMessage | undefined;
  for await (last of readUIMessageStream({ stream: streamOf(chunks) }));
  return last as UIMessage;
}

/** One line for each part of the message. */
export async function partsOf(chunks: UIMessageChunk[]): Promise<string[]> {
  return (await messageOf(chunks)).parts.map((part) => {
    if ("text" in part) return `${part.type} ${part.text}`;
    if (!("toolCallId" in part)) return part.type;
    const detail = part.errorText ?? part.output ?? part.approval?.reason;
    return `${part.toolCallId} ${part.state}${detail === undefined ? "" : ` ${JSON.stringify(detail)}`}`;
  });
}
