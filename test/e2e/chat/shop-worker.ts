/**
 * A worker to be killed: `node shop-worker.ts <endpoint> <version>`. It prints each {@link Event} as JSON.
 *
 * Its model calls the tools that a message names, each after a `!`. For "Think", it waits within its answer until it gets a line,
 * and so does the tool `slow`.
 */
import { once } from "node:events";
import { tool, type UIMessage } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { z } from "zod";
import { runAgent } from "slct/ai";
import { worker, workflow } from "slct/sdk";
import { call, finish, say, streamOf, type Part } from "../../sdk/ai/script.ts";
import { digest, numbered } from "./digest.ts";

/** A request to the model with a line for each part, the name of a tool that runs, or the abort of a model call. */
export type Event = readonly string[] | "pay" | "report" | "dump" | "file" | "rows" | "aborted";

type Message = Parameters<MockLanguageModelV4["doStream"]>[0]["prompt"][number];

const [endpoint = "", version] = process.argv.slice(2);
const print = (event: Event) => console.log(JSON.stringify(event));

const inputSchema = z.object({});
const returning = (name: Event, output: () => string) => () => {
  print(name);
  return output();
};
const tools = {
  pay: tool({ inputSchema, execute: returning("pay", () => "paid") }),
  slow: tool({ inputSchema, execute: () => once(process.stdin, "data").then(() => "over") }),
  report: tool({ inputSchema, execute: returning("report", () => numbered(10_000_000)) }),
  dump: tool({ inputSchema, execute: returning("dump", () => numbered(1_500_000)) }),
  file: tool({ inputSchema, execute: returning("file", () => numbered(300_000)) }),
  rows: tool({
    inputSchema,
    execute: returning("rows", () => numbered(300_000)),
    toModelOutput: ({ output }) => ({ type: "text", value: `${output.length / 10} rows` }),
  }),
};

const model = new MockLanguageModelV4({
  doStream({ prompt, abortSignal }) {
    const lines = prompt.flatMap(linesOf);
    print(lines);
    const last = lines.at(-1) ?? "";
    if (last === "user: Think") return Promise.resolve({ stream: ReadableStream.from(thinking(abortSignal)) });
    const names = last.startsWith("user: ") ? (last.match(/(?<=!)\w+/g) ?? []) : [];
    const calls = names.map((name, at) => call(`call_${at + 1}`, name));
    const parts = calls.length > 0 ? [...calls, finish("tool-calls")] : [...say("Done."), finish("stop")];
    return Promise.resolve({ stream: streamOf(parts) });
  },
});

async function* thinking(signal: AbortSignal | undefined): AsyncGenerator<Part> {
  const parts = say("Let me", " think.");
  yield* parts.slice(0, 2);
  await once(process.stdin, "data", { signal }).catch((error: unknown) => {
    print("aborted");
    throw error;
  });
  yield* [...parts.slice(2), finish("stop")];
}

function linesOf(message: Message): string[] {
  if (message.role === "system") return [];
  return message.content.map((part) => `${message.role}: ${textOf(part)}`);
}

function textOf(part: Exclude<Message["content"], string>[number]): string {
  if (part.type === "text") return digest(part.text);
  if (part.type === "tool-call") return `calls ${part.toolName}`;
  if (part.type === "tool-result")
    return part.output.type === "text" || part.output.type === "error-text"
      ? digest(part.output.value)
      : part.output.type;
  if (part.type !== "file" || part.data.type !== "data") return part.type;
  const { data } = part.data;
  return `${part.mediaType} ${digest(typeof data === "string" ? Buffer.from(data, "base64") : data)}`;
}

const shop = workflow("shop", { version: Number(version) }, async (p, messages: UIMessage[]) => {
  const { text } = await runAgent(p, { model, messages, tools, toolApproval: { pay: "user-approval" } });
  return text;
});
// Today's worker has heartbeats, so it keeps its runs while a large value blocks its event loop.
worker({ workflows: [shop], endpoints: [endpoint] });
