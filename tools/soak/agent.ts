/**
 * The agents of the soak test. One streams some words, refunds after an approval, and streams again. The other one chats.
 */
import { jsonSchema, simulateReadableStream, tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { runAgent, stepOf } from "slct/ai";
import { workflow } from "slct/sdk";
import { addEffect } from "./effects.ts";

/** The texts of its two model calls. */
export const answers = {
  ask: "I will ask for an approval of this refund.",
  answer: "Die Erstattung für 甲 ist unterwegs.",
};

const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};

/** The answer in a chat, which shows how many messages the model has got. */
export const greeting = (messages: number) => `I have read ${messages} messages.`;

function respond(text: string, { callsRefund = false } = {}) {
  const reason = callsRefund ? "tool-calls" : "stop";
  const chunks = [
    { type: "text-start", id: "text" },
    ...text.split(/(?= )/).map((delta) => ({ type: "text-delta", id: "text", delta }) as const),
    { type: "text-end", id: "text" },
    ...(callsRefund ? [{ type: "tool-call", toolCallId: "call", toolName: "refund", input: "{}" } as const] : []),
    { type: "finish", finishReason: { unified: reason, raw: reason }, usage },
  ] as const;
  return Promise.resolve({ stream: simulateReadableStream({ chunks: [...chunks], chunkDelayInMs: 60 }) });
}

export const greeter = workflow("greeter", { version: 1 }, async (p, messages: UIMessage[]) => {
  const model = new MockLanguageModelV4({ doStream: ({ prompt }) => respond(greeting(prompt.length)) });
  return (await runAgent(p, { model, messages })).text;
});

function modelFor(dir: string, run: string): MockLanguageModelV4 {
  return new MockLanguageModelV4({
    doStream: ({ prompt }) => {
      const step = prompt.at(-1)?.role === "user" ? "ask" : "answer";
      addEffect(dir, { run, step, key: `${run} ${step}` });
      return respond(answers[step], { callsRefund: step === "ask" });
    },
  });
}

export function agentOf(dir: string) {
  return workflow("agent", { version: 1 }, async (p, prompt: string) => {
    const run = p.info.id;
    const refund = tool({
      inputSchema: jsonSchema<object>({ type: "object" }),
      execute: (_, options) => {
        addEffect(dir, { run, step: "refund", key: stepOf(options).idempotencyKey });
        return "refunded";
      },
    });
    const model = modelFor(dir, run);
    return (await runAgent(p, { model, prompt, tools: { refund }, toolApproval: { refund: "user-approval" } })).text;
  });
}
