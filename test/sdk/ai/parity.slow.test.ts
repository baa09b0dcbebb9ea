/** One table of agents runs through `streamText` and through `runAgent`. The model, the tools and the page must get the same. */
import { once } from "node:events";
import { dynamicTool, isStepCount, pruneMessages, streamText, tool, toolSearch } from "ai";
import type { ModelMessage, StreamTextTransform, Tool, ToolSet, UIMessageChunk } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { expect, test } from "vitest";
import { z } from "zod";
import { runAgent, type AgentOptions } from "../../../sdk/ai.ts";
import { isRecord } from "../../../sdk/values/options.ts";
import { messageOf, started, withoutSuffixes } from "./fixture.ts";
import { call, finish, say, streamOf, type Part } from "./script.ts";

type Options = Partial<AgentOptions>;

interface Agent {
  /** What the model answers, call by call. */
  readonly answers: readonly (readonly Part[])[];
  /** @param note records what a tool or a callback has got */
  readonly options: (note: (...values: unknown[]) => void, look: Tool) => Options;
}

const inputSchema = z.object({ n: z.number().optional() });
const twoCalls = [[...say("One."), call("a", "look", { n: 1 })], [call("b", "look", { n: 2 })], say("Done.")];
const oneCall = [[call("a", "look")], say("Done.")];
const providerMetadata = { acme: { signature: "s" } };
const png = Buffer.from("iVBORw0KGgo=", "base64");
const showing = (data: unknown) =>
  ({ type: "content", value: [{ type: "file", mediaType: "image/png", data }] }) as never;
const sandboxOf = (description: string) => ({ description, run: () => undefined }) as never;

const hanging = tool({
  inputSchema,
  execute: (_, { abortSignal }) => once(abortSignal as AbortSignal, "abort").then(() => "aborted"),
});

const redacting: StreamTextTransform<ToolSet> = () =>
  new TransformStream({
    transform: (part, next) => next.enqueue(part.type === "tool-result" ? { ...part, output: "redacted" } : part),
  });

const agents: Record<string, Agent> = {
  "settings and parallel calls": {
    answers: [[...say("Let me ", "look."), call("a", "look", { n: 1 }), call("b", "look", { n: 2 })], say("Done.")],
    options: () => ({
      instructions: "Be brief",
      temperature: 0.5,
      seed: 1,
      headers: { a: "b" },
      toolCallConcurrency: 1,
    }),
  },
  "metadata of the provider and of a dynamic tool": {
    answers: [[{ ...call("a", "look"), providerMetadata }], say("Done.")],
    options: () => ({ tools: { look: dynamicTool({ inputSchema, metadata: { server: "x" }, execute: () => 1 }) } }),
  },
  "an error of a tool": {
    answers: [[{ ...call("a", "look"), providerMetadata }], say("Done.")],
    options: () => ({
      tools: { look: tool({ inputSchema, execute: (): unknown => Promise.reject(new Error("no")) }) },
    }),
  },
  "a malformed call and an unknown tool": {
    answers: [[{ ...call("a", "look", { n: "1" }), providerMetadata }, call("b", "other")], say("Done.")],
    options: () => ({}),
  },
  "approval by a function": {
    answers: twoCalls,
    options: (note) => ({
      runtimeContext: { most: 0 },
      prepareStep: ({ stepNumber }) => (stepNumber === 0 ? { runtimeContext: { most: 1 } } : undefined),
      toolApproval: ({ toolCall, runtimeContext }) => {
        note(runtimeContext);
        return (toolCall.input as { n: number }).n > 1 ? { type: "denied", reason: "too much" } : "approved";
      },
    }),
  },
  "contexts of prepareStep carry forward": {
    answers: twoCalls,
    options: (note) => ({
      toolsContext: { look: { tenant: "all", region: "eu" } } as never,
      runtimeContext: { count: 0 },
      prepareStep: ({ stepNumber, toolsContext, runtimeContext }) => {
        note(toolsContext, runtimeContext);
        const narrowed = stepNumber === 0 && {
          toolsContext: { look: { tenant: "acme", since: new Date(0) } } as never,
        };
        return { runtimeContext: { count: Number(runtimeContext["count"]) + 1 }, ...narrowed };
      },
    }),
  },
  "a context that prepareStep changes in place": {
    answers: twoCalls,
    options: (note) => ({
      runtimeContext: { seen: [] },
      prepareStep: ({ stepNumber, runtimeContext }) => {
        (runtimeContext["seen"] as number[]).push(stepNumber);
        return void note(runtimeContext);
      },
    }),
  },
  "a context and a sandbox that are no JSON": {
    answers: twoCalls,
    options: () => ({
      experimental_sandbox: sandboxOf("outer"),
      prepareStep: ({ stepNumber }) =>
        stepNumber === 0
          ? { toolsContext: { look: { rights: new Set(["read"]) } }, experimental_sandbox: sandboxOf("inner") }
          : undefined,
    }),
  },
  "instructions and messages of prepareStep carry forward": {
    answers: twoCalls,
    options: (note) => ({
      system: "First",
      prepareStep: ({ stepNumber, messages, instructions, initialInstructions, initialMessages, responseMessages }) => {
        note(messages, instructions, initialInstructions, initialMessages, responseMessages);
        const image = { type: "file", mediaType: "image/png", data: { type: "data", data: png } } as const;
        const summary: ModelMessage = { role: "user", content: [{ type: "text", text: "A summary" }, image] };
        return stepNumber === 1 ? { instructions: "Second", messages: [summary, ...messages.slice(1)] } : undefined;
      },
    }),
  },
  "messages that are pruned and marked for a cache": {
    answers: twoCalls,
    options: () => ({
      prepareStep: ({ stepNumber, messages }) => {
        const pruned = pruneMessages({ messages, toolCalls: "before-last-2-messages" });
        return { messages: pruned.map((one, at) => ({ ...one, providerOptions: { acme: { at: at + stepNumber } } })) };
      },
    }),
  },
  "other settings of prepareStep hold for one step": {
    answers: twoCalls,
    options: (_, look) => ({
      tools: { look, other: look },
      prepareStep: ({ stepNumber }) =>
        stepNumber === 1 ? { activeTools: ["look"], temperature: 1, providerOptions: providerMetadata } : undefined,
    }),
  },
  "the steps of prepareStep": {
    answers: [
      [
        { type: "response-metadata", id: "r1", modelId: "m1", timestamp: new Date(0) },
        ...say("One."),
        { type: "source", sourceType: "url", id: "s", url: "https://example.com/" },
        { type: "file", mediaType: "image/png", data: { type: "data", data: png } },
        call("a", "look", { n: 1 }),
        { ...finish("tool-calls"), providerMetadata } as Part,
      ],
      say("Done."),
    ],
    options: (note) => ({
      prepareStep: ({ steps }) => {
        for (const step of steps) {
          note(step.stepNumber, step.model, step.text, step.toolCalls, step.toolResults, step.staticToolResults);
          note(step.finishReason, step.rawFinishReason, step.usage, step.providerMetadata, step.sources);
          note(step.files[0]?.base64, step.response);
        }
        return undefined;
      },
    }),
  },
  "contextSchema completes a context": {
    answers: oneCall,
    options: (_, look) => ({
      tools: { look: { ...look, contextSchema: z.object({ limit: z.number().default(5) }) } },
      toolsContext: { look: { other: 1 } } as never,
    }),
  },
  "timeout.toolMs": { answers: oneCall, options: () => ({ tools: { look: hanging }, timeout: { toolMs: 5 } }) },
  "timeout.tools": {
    answers: oneCall,
    options: () => ({ tools: { look: hanging }, timeout: { toolMs: 600_000, tools: { lookMs: 5 } } }),
  },
  "callbacks and telemetry": {
    answers: oneCall,
    options: (note, look) => ({
      tools: {
        look: { ...look, onInputAvailable: ({ toolCallId }: { toolCallId: string }) => note("input", toolCallId) },
      },
      onChunk: ({ chunk }) => void (chunk.type === "tool-result" && note("chunk", chunk.output)),
      onToolExecutionStart: ({ toolCall, messages }) => note("start", toolCall.input, messages),
      onToolExecutionEnd: ({ toolOutput }) => note("end", toolOutput.type),
      telemetry: {
        integrations: {
          onLanguageModelCallStart: ({ modelId }) => note("traced model", modelId),
          executeTool: ({ toolCallId, execute }) => (note("traced tool", toolCallId), execute()),
        },
      },
    }),
  },
  "a transform of tool results": { answers: oneCall, options: () => ({ experimental_transform: redacting }) },
  "a search among the active tools": {
    answers: [[call("s", "search", { query: "look" })], [call("a", "look")], [call("b", "look")], say("Done.")],
    options: (_, look) => ({
      tools: {
        search: toolSearch(),
        look: { ...look, deferLoading: true },
        lookAway: { ...look, deferLoading: true },
        other: { ...look, deferLoading: true },
      },
      prepareStep: ({ stepNumber }) => (stepNumber === 0 ? { activeTools: ["search", "look", "other"] } : undefined),
    }),
  },
  "a result that the provider defers over two calls": {
    answers: [
      [{ ...call("p", "code"), providerExecuted: true }, call("a", "look")],
      say("Still working."),
      [{ type: "tool-result", toolCallId: "p", toolName: "code", result: 7 }, ...say("Done.")],
    ],
    options: (_, look) => {
      const traits = { type: "provider", id: "acme.code", args: {}, isProviderExecuted: true } as const;
      return {
        tools: { look, code: { ...traits, inputSchema, outputSchema: z.number(), supportsDeferredResults: true } },
      };
    },
  },
  "an input that its schema turns into an object": {
    answers: [[call("a", "look", { url: "https://example.com/a" })], say("Done.")],
    options: () => ({
      tools: {
        look: tool({
          inputSchema: z.object({ url: z.string().transform((text) => new URL(text)) }),
          execute: ({ url }) => url.pathname,
          toModelOutput: ({ input, output }) => ({ type: "text", value: input.url.host + output }),
        }),
      },
    }),
  },
  ...Object.fromEntries(
    Object.entries({
      "a Buffer": { type: "data", data: png },
      "a Uint8Array": { type: "data", data: new Uint8Array(png) },
      "an ArrayBuffer": { type: "data", data: new Uint8Array(png).buffer },
      "a URL": { type: "url", url: new URL("https://example.com/a.png") },
      "a data URL": { type: "url", url: new URL(`data:image/png;base64,${png.toString("base64")}`) },
    }).map(([name, data]): [string, Agent] => [
      `${name} from toModelOutput`,
      {
        answers: oneCall,
        options: (_, look) => ({ tools: { look: { ...look, toModelOutput: () => showing(data) } } }),
      },
    ]),
  ),
  "a Buffer from execute to toModelOutput": {
    answers: oneCall,
    options: () => ({
      tools: {
        look: tool({
          inputSchema,
          execute: () => ({ png }),
          toModelOutput: ({ output }) => showing({ type: "data", data: output.png.toString("base64") }),
        }),
      },
    }),
  },
};

/** The known differences are left out: bytes are base64, and an error lacks the name of its class. */
function comparable(value: unknown): unknown {
  const text = JSON.stringify(value, function (this: Record<string, unknown>, name, member: unknown) {
    const original = this[name];
    if (name === "abortSignal" || name === "approvalId") return undefined;
    // A provider and a page get the input of a call as JSON.
    if (name === "input") return JSON.parse(JSON.stringify(member)) as unknown;
    if (name === "approval") return { ...(member as object), id: undefined };
    if (original instanceof Uint8Array) return Buffer.from(original).toString("base64");
    if (isRecord(original) && original["type"] === "Buffer")
      return Buffer.from(original["data"] as number[]).toString("base64");
    if (original instanceof URL) return { href: original.href };
    if (original instanceof Date) return { ms: original.getTime() };
    if (original instanceof Set) return { set: [...original] };
    return typeof member === "string" ? member.replace(/^\w*Error: /, "") : member;
  });
  return JSON.parse(text);
}

/** Returns the options of one run, and a function that tells what everybody has got. */
function observed(agent: Agent) {
  const notes: unknown[] = [];
  const note = (...values: unknown[]) => void notes.push(comparable(values));
  const look = tool({
    inputSchema,
    execute: (input, { toolCallId, messages, context, experimental_sandbox: sandbox }) => {
      note("look", input, toolCallId, context, sandbox?.description, messages);
      return { found: input.n ?? 0 };
    },
  });
  const model: MockLanguageModelV4 = new MockLanguageModelV4({
    supportedUrls: { "image/*": [/^https:/] },
    doStream: () => {
      const parts = agent.answers[model.doStreamCalls.length - 1] ?? [];
      const reason = parts.some(({ type }) => type === "tool-call") ? "tool-calls" : "stop";
      return Promise.resolve({
        stream: streamOf([...parts, ...(parts.at(-1)?.type === "finish" ? [] : [finish(reason)])]),
      });
    },
  });
  const options = () => ({ model, prompt: "hi", tools: { look }, ...agent.options(note, look) });
  const seen = async (chunks: UIMessageChunk[]) => ({
    model: comparable(model.doStreamCalls),
    notes,
    page: comparable((await messageOf(JSON.parse(JSON.stringify(chunks)) as UIMessageChunk[])).parts),
  });
  return { options, seen };
}

test.each(Object.entries(agents))("%s", async (_, agent) => {
  const [plain, durable] = [observed(agent), observed(agent)];
  const result = streamText({ ...plain.options(), stopWhen: isStepCount(20) } as Parameters<typeof streamText>[0]);
  const chunks: UIMessageChunk[] = [];
  for await (const chunk of result.toUIMessageStream({ sendSources: true })) chunks.push(chunk);
  expect(chunks.filter(({ type }) => type === "error")).toEqual([]);

  const run = await started((p) => runAgent<ToolSet>(p, durable.options()));
  const { text, finishReason } = await run.result();
  expect(withoutSuffixes(await durable.seen(await run.chunks()))).toEqual(await plain.seen(chunks));
  expect([text, finishReason]).toEqual([await result.text, await result.finishReason]);
});
