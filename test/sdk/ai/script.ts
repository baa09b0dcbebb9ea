/** A model that follows a script. */
import { simulateReadableStream } from "ai";
import { MockLanguageModelV4 } from "ai/test";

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

/** What the model got as the results of its last tool calls. */
export function toldTo({ doStreamCalls }: MockLanguageModelV4): { readonly type: string; readonly value?: unknown }[] {
  const last = doStreamCalls.at(-1)?.prompt.at(-1);
  return last?.role === "tool"
    ? last.content.flatMap((part) => (part.type === "tool-result" ? [part.output] : []))
    : [];
}
