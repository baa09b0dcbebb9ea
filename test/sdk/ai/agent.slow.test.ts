/** `runAgent` on a model that follows a script. */
import { once } from "node:events";
import { Output, tool, type ModelMessage, type ToolSet, type UIMessageChunk } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { tokensOf } from "../../../runs/views/timeline-tokens.ts";
import { activityTool, runAgent, type AgentOptions } from "../../../sdk/ai.ts";
import type { Json } from "../../../sdk/client.ts";
import { activity, Failure, implement } from "../../../sdk/sdk.ts";
import { readFacts } from "../../../src/cli/why/facts.ts";
import { whyText } from "../../../src/cli/why/text.ts";
import { partsOf, started, inboxFor, withoutSuffixes } from "./fixture.ts";
import { call, finish, say, scripted, streamOf, type Part } from "./script.ts";

const inputSchema = z.object({ n: z.number().optional() });
const doing = (execute: () => unknown) => tool({ inputSchema, execute });
const thrower = () => Promise.reject(new Error("it broke"));
const broken = activity<object, string>("ocr", "scan");
const requests = (chunks: UIMessageChunk[]) => chunks.filter((chunk) => chunk.type === "tool-approval-request");

/** What the model got as the result of its last tool call. */
function toldTo({ doStreamCalls }: MockLanguageModelV4): string {
  const part = doStreamCalls.at(-1)?.prompt.at(-1)?.content.at(-1) as {
    output: { type: string; value?: unknown; reason?: string };
  };
  return `${part.output.type} ${JSON.stringify(part.output.value ?? part.output.reason)}`;
}

describe("what the model and the browser learn of a tool call", () => {
  const tools: ToolSet = {
    date: doing(() => ({ at: new Date(0) })),
    throws: doing(thrower),
    leaks: doing(() => Promise.reject(new Error("pg://shop:hunter2@db is down"))),
    map: doing(() => new WeakMap()),
    long: doing(() => "x".repeat(600_000)),
    yields: doing(async function* () {
      yield* await Promise.resolve(["soon", "done"]);
    }),
    short: { ...doing(() => "whole"), toModelOutput: () => Promise.resolve({ type: "text", value: "short" } as const) },
    scan: activityTool(broken, { inputSchema }),
  };
  test.each<[string, Part[], RegExp, RegExp]>([
    ["a date", [call("c", "date")], /^json {"at":"1970/, /available {"at":"1970/],
    ["an error", [call("c", "throws")], /^error-text "it broke"/, /output-error "it broke"/],
    ["a password", [call("c", "leaks")], /^error-text "pg:..shop:…@db/, /output-error "pg:..shop:…@db/],
    ["no JSON", [call("c", "map")], /^error-text .*WeakMap/, /output-error/],
    ["a long output", [call("c", "long")], /^text "x{600000}"/, /Too long to show/],
    ["several outputs", [call("c", "yields")], /^text "done"/, /available "done"/],
    ["toModelOutput", [call("c", "short")], /^text "short"/, /available "whole"/],
    ["an activity that fails", [call("c", "scan")], /^error-text "no ink"/, /output-error "no ink"/],
    ["an unknown tool", [call("c", "constructor")], /^error-text .*unavailable tool/, /output-error/],
    ["a wrong input", [call("c", "date", { n: "1" })], /^error-text "Invalid input/, /output-error/],
    ["an inexact number", [call("c", "date", '{"n":12345678901234567890}')], /^error-text .*2\^53/, /output-error/],
    ["an answer that is cut", [call("c", "date"), finish("length")], /^error-text .*not called/, /output-error/],
  ])("%s", async (_, parts, told, shown) => {
    const model = scripted(parts, say("ok"));
    const activities = [implement(broken, () => Promise.reject(new Failure("no ink")))];
    const run = await started((p) => runAgent(p, { model, prompt: "hi", tools }).then(({ text }) => text), {
      activities,
    });
    expect(await run.result()).toBe("ok");
    expect(toldTo(model)).toMatch(told);
    expect(await partsOf(await run.chunks())).toEqual([
      "step-start",
      expect.stringMatching(shown),
      "step-start",
      "text ok",
    ]);
  });
});

test("tools run in parallel, and only one with a policy is retried", async () => {
  const [meeting, ran] = [new EventTarget(), [] as string[]];
  const tools = {
    waits: doing(() => once(meeting, "here").then(() => "met")),
    plain: doing(() => (ran.push("plain"), thrower())),
    retried: doing(() => (ran.push("retried"), meeting.dispatchEvent(new Event("here")), thrower())),
  };
  const model = scripted(
    Object.keys(tools).map((name) => call(name, name)),
    say("ok"),
  );
  const toolSteps = { retried: { retry: { attempts: 3 } } };
  await (await started((p) => runAgent(p, { model, prompt: "hi", tools, toolSteps }))).result();
  expect(ran).toEqual(["plain", "retried", "retried", "retried"]);
});

describe("approval", () => {
  const tools = { refund: doing(() => "paid") };
  const toolApproval = { refund: "user-approval" } as const;
  test.each<[Json | undefined, string, string]>([
    [true, 'text "paid"', 'c output-available "paid"'],
    [{ approved: true }, 'text "paid"', 'c output-available "paid"'],
    [false, "execution-denied undefined", "c output-denied"],
    [{ approved: false, reason: "too much" }, 'execution-denied "too much"', 'c output-denied "too much"'],
    ["false", 'execution-denied "The answer was not', 'c output-denied "The answer was not'],
    [undefined, 'execution-denied "Nobody answered', 'c output-denied "Nobody answered'],
  ])("the answer %j", async (answer, told, shown) => {
    const model = scripted([call("c", "refund")], say("ok"));
    const run = await started((p) => runAgent(p, { model, prompt: "hi", tools, toolApproval, approvalTimeout: "1h" }));
    await run.cluster.advance("59 min");
    if (answer !== undefined) await run.approve("c", answer);
    await run.result();
    expect(toldTo(model)).toContain(told);
    expect((await partsOf(await run.chunks()))[1]).toContain(shown);
  });

  test("a function decides for each call, also if their IDs are the same", async () => {
    const model = scripted(
      [0, 1, 2].map((n) => call("c", "refund", { n })),
      say("ok"),
    );
    const verdicts = ["approved", "denied", "user-approval"] as const;
    const refund = ({ n = 0 }: z.infer<typeof inputSchema>) => Promise.resolve(verdicts[n]);
    const run = await started((p) => runAgent(p, { model, prompt: "hi", tools, toolApproval: { refund } }));
    expect((await partsOf(await run.chunks())).join()).toMatch(
      /,c output-available "paid",c output-denied,c output-denied "Nobody/,
    );
  });

  test("an answer that comes twice approves no later call with the same ID", async () => {
    const model = scripted([call("c", "refund")], say("ok"));
    const run = await started((p) =>
      p.loop(0, async (turn, p) => {
        await runAgent(p, { model, prompt: "hi", tools, toolApproval });
        return turn === 2 ? p.done() : turn + 1;
      }),
    );
    const inbox = await inboxFor(run.client, run.id, "c");
    for (let times = 0; times < 2; times++) await run.client.run(run.id).tell(inbox, true);
    const chunks = await run.chunks();
    expect(new Set(requests(chunks).map(({ toolCallId }) => toolCallId)).size).toBe(3);
    expect(chunks.filter(({ type }) => type === "tool-output-available")).toHaveLength(1);
  });

  test("the provider gets the answer for a tool that it runs itself", async () => {
    const asked = { type: "tool-approval-request", approvalId: "mcp-1", toolCallId: "c" } as const;
    const model = scripted([{ ...call("c", "remote"), providerExecuted: true, dynamic: true }, asked], say("ok"));
    const run = await started((p) => runAgent(p, { model, prompt: "hi" }));
    await run.approve("call");
    await run.result();
    expect(model.doStreamCalls[1]?.prompt.at(-1)?.content).toMatchObject([{ approvalId: "mcp-1", approved: true }]);
  });
});

test.each(["the model", "a tool", "an approval"])("a cancellation during %s ends the run", async (where) => {
  const signals: (AbortSignal | undefined)[] = [];
  const events = new EventTarget();
  const begin = (signal?: AbortSignal) => void (signals.push(signal), events.dispatchEvent(new Event("begun")));
  const silent = new MockLanguageModelV4({
    doStream: ({ abortSignal }) => (begin(abortSignal), Promise.resolve({ stream: new ReadableStream() })),
  });
  const model = where === "the model" ? silent : scripted([call("c", "slow")], say("booked"));
  const slow = tool({
    inputSchema,
    execute: (_, { abortSignal }) => (
      begin(abortSignal),
      once(abortSignal as AbortSignal, "abort").then<string>(thrower)
    ),
  });
  const toolApproval = where === "an approval" ? ({ slow: "user-approval" } as const) : {};
  const begun = once(events, "begun");
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools: { slow }, toolApproval }));
  await (where === "an approval" ? run.cluster.advance("1s") : begun);
  await run.cancel();
  await expect(run.result()).rejects.toMatchObject({ code: "cancelled" });
  expect([model.doStreamCalls.length, signals.every((signal) => signal?.aborted)]).toEqual([1, true]);
  expect((await run.chunks()).at(-1)).toEqual({ type: "abort" });
});

test("a stream that ends early is void, and so are the words of a run that is retried", async () => {
  let calls = 0;
  const model = new MockLanguageModelV4({
    doStream: () =>
      Promise.resolve({ stream: streamOf(++calls <= 2 ? say("half") : [...say("whole"), finish("stop")]) }),
  });
  const run = await started((p) => runAgent(p, { model, prompt: "hi", modelStep: { retry: { attempts: 2 } } }));
  await expect(run.result()).rejects.toMatchObject({ code: "model" });
  expect((await run.chunks()).at(-1)?.type).toBe("error");
  await run.client.run(run.id).retry();
  expect(await run.result()).toMatchObject({ text: "whole" });
  const chunks = await run.chunks();
  expect([await partsOf(chunks), chunks.at(-1)?.type]).toEqual([["step-start", "text whole"], "finish"]);
});

test("the provider gets the settings, its own metadata and results, and converted messages", async () => {
  const providerMetadata = { acme: { signature: "s" } };
  const first: Part[] = [
    { type: "reasoning-start", id: "r" },
    { type: "reasoning-delta", id: "r", delta: "hm" },
    { type: "reasoning-end", id: "r", providerMetadata },
    { ...call("w", "search"), providerExecuted: true, dynamic: true },
    { type: "tool-result", toolCallId: "w", toolName: "search", result: "found", dynamic: true },
    { ...call("c", "look"), providerMetadata },
  ];
  const model = scripted(first, say('{"n":', "7}"));
  const run = await started((p) =>
    runAgent(p, {
      ...{ model, tools: { look: doing(() => 1) }, instructions: "Be brief", temperature: 0.5 },
      messages: [{ id: "1", role: "user", parts: [{ type: "text", text: "hi" }] }],
      prepareStep: ({ stepNumber }) => ({ toolChoice: stepNumber === 0 ? "required" : "none" }),
      output: Output.object({ schema: inputSchema }),
    }),
  );
  expect(await run.result()).toMatchObject({ output: { n: 7 }, usage: { inputTokens: 20, outputTokens: 6 } });
  const kept = { providerOptions: providerMetadata };
  expect(model.doStreamCalls[1]).toMatchObject({
    ...{ temperature: 0.5, toolChoice: { type: "none" } },
    prompt: [
      { role: "system", content: "Be brief" },
      { role: "user", content: [{ text: "hi" }] },
      { content: [{ text: "hm", ...kept }, { providerExecuted: true }, { output: { value: "found" } }, kept] },
      { role: "tool", content: [{ toolCallId: "c" }] },
    ],
  });
});

test.each<[string, Partial<AgentOptions>, ModelMessage["role"][], number]>([
  ["stepsMax", { tools: { look: doing(() => 1) }, stepsMax: 1 }, ["assistant", "tool"], 0],
  ["a tool without code", { tools: { look: tool({ inputSchema }) } }, ["assistant"], 1],
])("%s stops the agent", async (_, options, roles, open) => {
  const model = scripted([call("c", "look")], say("more"));
  const run = await started((p) => runAgent(p, { model, prompt: "hi", ...options }));
  const { messages, finishReason, openToolCalls } = await run.result();
  expect([messages.map(({ role }) => role), finishReason, openToolCalls.length]).toEqual([roles, "tool-calls", open]);
});

test("a fast model does not overflow the outbox", async () => {
  const words = Array.from({ length: 700 }, (_, n) => String(n % 10).repeat(900));
  const run = await started((p) => runAgent(p, { model: scripted(say(...words)), prompt: "hi" }).then(() => null));
  await run.result();
  expect((await run.chunks()).flatMap((chunk) => (chunk.type === "text-delta" ? chunk.delta : []))).toEqual(words);
});

test.each<[object, string]>([
  [{ toolApproval: { refnud: "user-approval" } }, "did you mean `toolApproval.refund`"],
  [{ toolApproval: { refund: true } }, '`toolApproval.refund` must be "user-approval"'],
  [{ stopWhen: [] }, "unknown option `stopWhen`"],
  [{ stepsMax: 0 }, "`stepsMax` must be a whole number"],
  [{ prompt: undefined }, "it needs `messages` or `prompt`"],
])("the options %j pause the run", async (wrong, reason) => {
  const tools = { refund: doing(() => "paid") };
  const run = await started((p) => runAgent(p, { model: scripted(), prompt: "hi", tools, ...wrong }));
  await run.cluster.advance("1s");
  expect((await run.client.run(run.id).get())?.Problem?.Message).toContain(reason);
});

test("the timeline has the calls, and none of the steps that only publish", async () => {
  const model = scripted([call("c", "refund", { n: 30 })], say("ok"));
  const tools = { refund: doing(() => "paid") };
  const run = await started((p) =>
    runAgent(p, { model, prompt: "hi", tools, toolApproval: { refund: "user-approval" } }),
  );
  await run.approve("c");
  await run.result();
  const { Records } = await run.client.getTimeline(run.id);
  expect(withoutSuffixes(Records.flatMap(({ Name }) => Name ?? []))).toEqual([
    "model",
    "ask to run refund",
    "approve-c",
    "tool refund",
    "model",
  ]);
  expect(Records.slice(1, 3)).toMatchObject([
    { Tokens: { Input: 10, Output: 3 }, Output: { calls: [{ tool: "refund", input: { n: 30 } }] } },
    { Output: { n: 30 } },
  ]);
});

test("an agent that is stored without notes has the same timeline, and the notes repeat no answer", async () => {
  const thought: Part[] = [
    { type: "reasoning-start", id: "r" },
    { type: "reasoning-delta", id: "r", delta: "hm" },
    { type: "reasoning-end", id: "r" },
  ];
  const model = scripted([...thought, ...say("One, "), call("c", "refund", { n: 30 }), ...say("two")], say("ok"));
  const tools = { refund: doing(() => "paid") };
  const { client, id, result } = await started((p) => runAgent(p, { model, prompt: "hi", tools }));
  await result();
  const stored = JSON.stringify((await client.getState(id)).Data);
  const notes: unknown[] = [];
  const isNote = (name: string) => ["hidden", "summary", "counts"].includes(name);
  const Data = JSON.parse(stored, (name, value: unknown) => (isNote(name) ? void notes.push(value) : value)) as Json;
  await client.putState("agent/old", { Data });
  const stepsOf = async (run: string) =>
    (await client.getTimeline(run, { values: "full" })).Records.filter(({ Kind }) => Kind === "step");
  const steps = await stepsOf(id);
  expect(steps.map(({ Output }) => Output)).toEqual([
    { text: "One, two", calls: [{ tool: "refund", input: { n: 30 } }], reasoning: "hm" },
    "paid",
    { text: "ok" },
  ]);
  expect(await stepsOf("agent/old")).toEqual(steps);
  expect(notes).toContain(true);
  expect(JSON.stringify(notes)).not.toContain("One");
});

test("`slct run why` tells which call waits, and `slct run show` the tokens, also of finished turns and long answers", async () => {
  const model = scripted([...say("x".repeat(2000)), call("c", "refund", { n: 30 })], say("ok"));
  const tools = { refund: doing(() => "paid") };
  const { client, cluster, id } = await started((p) =>
    p.loop(null, (_, p) =>
      runAgent(p, { model, prompt: "hi", tools, toolApproval: { refund: "user-approval" } }).then(() => null),
    ),
  );
  await client.run(id).tell(await inboxFor(client, id, "c"), true);
  await cluster.advance("1s");
  expect(whyText(await readFacts(client, id))).toMatch(
    /run the tool refund with {"n":30}.*Next: slct run tell agent.1 approve-c-/s,
  );
  const timeline = await client.getTimeline(id);
  expect([timeline.Totals?.map(({ Name }) => Name), tokensOf(timeline)]).toEqual([
    ["model", "ask to run refund", "tool refund"],
    { Input: 30, Output: 9 },
  ]);
});
