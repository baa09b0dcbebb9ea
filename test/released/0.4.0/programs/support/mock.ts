/**
 * Stands for a language model, without a network or a key. It follows a few rules, and writes slowly enough to watch.
 */
import { simulateReadableStream } from "ai";
import { MockLanguageModelV4 } from "ai/test";

type Prompt = Parameters<MockLanguageModelV4["doStream"]>[0]["prompt"];
type Part = Awaited<ReturnType<MockLanguageModelV4["doStream"]>>["stream"] extends ReadableStream<infer T> ? T : never;

interface Reply {
  readonly text: string;
  readonly calls?: readonly string[];
}

/** All that the tools can tell. */
interface Facts {
  readonly item?: string;
  readonly euros?: number;
  readonly parcel?: string;
  readonly refunded?: number;
}

const help =
  "I am a mock model, so I know only a few things. I can tell you where an order is, and I can refund it if you approve. " +
  'Try "Where is order 1043?" or "Please refund order 1042". You can reload this page while I write: I will go on.';

export function mockModel(wordMs: number): MockLanguageModelV4 {
  const model: MockLanguageModelV4 = new MockLanguageModelV4({
    doStream: ({ prompt }) => {
      // The mock records its calls for tests. A server would fill its memory with them.
      model.doStreamCalls.length = 0;
      return Promise.resolve({ stream: simulateReadableStream({ chunks: partsOf(prompt), chunkDelayInMs: wordMs }) });
    },
  });
  return model;
}

function partsOf(prompt: Prompt): Part[] {
  const said = prompt.flatMap(({ role, content }) =>
    role === "user" ? content.map((part) => (part.type === "text" ? part.text : "")).join(" ") : [],
  );
  const order = said
    .join(" ")
    .match(/\b\d{3,8}\b/g)
    ?.at(-1);
  const { text, calls = [] } = replyTo(prompt, said, order);
  const words = text.split(/(?<= )/);
  const input = JSON.stringify({ order });
  const read = Math.ceil(JSON.stringify(prompt).length / 4);
  return [
    { type: "text-start", id: "text" },
    ...words.map((delta): Part => ({ type: "text-delta", id: "text", delta })),
    { type: "text-end", id: "text" },
    ...calls.map((toolName): Part => ({ type: "tool-call", toolCallId: crypto.randomUUID(), toolName, input })),
    {
      type: "finish",
      finishReason: { unified: calls.length > 0 ? "tool-calls" : "stop", raw: undefined },
      usage: {
        inputTokens: { total: read, noCache: read, cacheRead: 0, cacheWrite: 0 },
        outputTokens: { total: words.length, text: words.length, reasoning: 0 },
      },
    },
  ];
}

function replyTo(prompt: Prompt, said: readonly string[], order: string | undefined): Reply {
  const last = said.at(-1) ?? "";
  // A number alone answers the question for it.
  const wish = /^\W*\d+\W*$/.test(last) ? (said.at(-2) ?? "") : last;
  const wantsRefund = /refund|money back|return|broken/i.test(wish);
  if (!wantsRefund && !/order|where|parcel|deliver|track|status|\d{3}/i.test(last))
    return { text: /thank|bye/i.test(last) ? "You are welcome. Have a good day!" : help };
  if (order === undefined) return { text: "Which order do you mean? Yours have the numbers 1042, 1043 and 1044." };

  const outputs = prompt
    .slice(prompt.findLastIndex(({ role }) => role === "user"))
    .flatMap((message) => (message.role === "tool" ? message.content : []))
    .flatMap((part) => (part.type === "tool-result" ? part.output : []));
  if (outputs.length === 0) return { text: `Let me look up order ${order}.`, calls: ["lookUpOrder", "trackParcel"] };
  if (outputs.some(({ type }) => type === "execution-denied"))
    return { text: `The refund was not approved, so order ${order} stays as it is. Can I do anything else for you?` };
  if (outputs.some(({ type }) => type !== "json"))
    return { text: `I cannot find order ${order}. Yours have the numbers 1042, 1043 and 1044.` };

  const facts = Object.assign({}, ...outputs.map((output) => "value" in output && output.value)) as Facts;
  if (facts.refunded !== undefined)
    return { text: `I have refunded ${facts.refunded} euros. The money will be in your account within three days.` };
  const found = `Order ${order} is the ${facts.item} for ${facts.euros} euros. The parcel is ${facts.parcel}.`;
  if (!wantsRefund) return { text: `${found} If something is wrong with it, ask me for a refund.` };
  return { text: `${found} I can refund it, but that needs an approval.`, calls: ["refund"] };
}
