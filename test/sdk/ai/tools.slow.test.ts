/** The progress of a tool, a cancellation just before it, and the secrets of its context. */
import { isToolUIPart, tool, type ToolSet, type UIMessageChunk } from "ai";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { activityTool, runAgent, stepOf, type AgentOptions } from "../../../sdk/ai.ts";
import { publishedSoFar } from "../../../sdk/ai/chat/answer.ts";
import type { Turn } from "../../../sdk/ai/chat/chunks.ts";
import { shownAnswer } from "../../../sdk/ai/chat/stored-answer.ts";
import { accessOf } from "../../../sdk/client/runs/access.ts";
import { activity, Failure, implement, workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { partsOf, started } from "./fixture.ts";
import { call, say, scripted, toldTo } from "./script.ts";

const inputSchema = z.object({});
const progressIn = (chunks: UIMessageChunk[]) =>
  chunks.flatMap((chunk) => (chunk.type === "tool-output-available" && chunk.preliminary ? [chunk.output] : []));

test.each<[string, unknown[], unknown[]]>([
  ["each of a few", ["10%", "50%"], ["10%", "50%", "done"]],
  ["the first of very many", Array.from({ length: 1500 }, (_, n) => n), Array.from({ length: 1024 }, (_, n) => n)],
  ["a note for a long one", ["x".repeat(600_000)], ["Too long to show: 600002 characters.", "done"]],
  ["a note for a dense one", [Array(50_000).fill(0)], ["Too long to show: 100001 characters.", "done"]],
])("preliminary results: the stream has %s, and the model only the last", async (_, yielded, shown) => {
  const render = tool({
    inputSchema,
    async *execute() {
      yield* await Promise.resolve([...yielded, "done"]);
    },
  });
  const model = scripted([call("c", "render")], say("ok"));
  const chunks = await (await started((p) => runAgent(p, { model, prompt: "hi", tools: { render } }))).chunks();
  expect(progressIn(chunks).slice(0, 1024)).toEqual(shown);
  expect(progressIn(chunks).length).toBeLessThan(1100);
  expect([toldTo(model), (await partsOf(chunks))[1]]).toEqual([
    [{ type: "text", value: "done" }],
    'c output-available "done"',
  ]);
});

test("the progress of a failed attempt keeps its place, because a page continues by the number of a chunk", async () => {
  const render = tool({
    inputSchema,
    async *execute(_, options) {
      const { attempt } = stepOf(options);
      yield await Promise.resolve(attempt);
      if (attempt === 1) throw new Error("it broke");
    },
  });
  const model = scripted([call("c", "render")], say("ok"));
  const toolSteps = { render: { retry: { attempts: 2 } } };
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools: { render }, toolSteps }));
  const chunks = await run.chunks();
  const kept = await publishedSoFar(run.client, { runId: run.id } as Turn, new AbortController().signal);
  expect([progressIn(chunks), kept.map(({ value }) => value)]).toEqual([[1, 2], chunks]);
});

test.each<[string, string[], Partial<AgentOptions>]>([
  ["a step", ["step"], {}],
  ["an activity", ["task"], {}],
  ["a question", ["step", "task"], { toolApproval: { step: "user-approval" } }],
  ["a step that waits for a slot", ["stop", "step"], { toolCallConcurrency: 1 }],
  ["an activity that waits for a slot", ["stop", "task"], { toolCallConcurrency: 1 }],
])("%s does not begin after a cancellation that the worker has not seen", async (_, names, options) => {
  const begun: string[] = [];
  const task = activity<object, number>("shop", "task");
  const cancel = async () => void (await run.client.run(run.id).cancel());
  const tools: ToolSet = {
    stop: tool({ inputSchema, execute: cancel }),
    step: tool({ inputSchema, execute: () => begun.push("step") }),
    task: activityTool(task, { inputSchema }),
  };
  const model = scripted(
    names.map((name) => call(name, name)),
    say("ok"),
  );
  const during = names.includes("stop") ? {} : { onLanguageModelCallEnd: cancel };
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools, ...during, ...options }), {
    activities: [implement(task, () => begun.push("task"))],
  });
  await expect(run.result()).rejects.toMatchObject({ code: "cancelled" });
  const types = (await run.chunks()).map(({ type }) => type);
  expect([begun, model.doStreamCalls.length, types.at(-1)]).toEqual([[], 1, "abort"]);
  expect(types).not.toContain("tool-approval-request");
  const reader = { client: run.client, access: accessOf(run.client)!, signal: new AbortController().signal };
  const { message } = await shownAnswer(reader, { runId: run.id, name: "1" } as Turn);
  expect(message.parts.filter(isToolUIPart).flatMap(({ errorText }) => errorText ?? [])).toEqual(
    names.filter((name) => name !== "stop").map(() => "The answer has ended before this call."),
  );
});

test.for([
  ["plain", {}],
  ["plain", { storesContexts: false }],
] as const)(
  "the member %s of prepareStep is not stored with %o, and a tool has it after a replay",
  async ([name, options]) => {
    const key = "marked-secret";
    const contexts: unknown[] = [];
    const pay = tool({ inputSchema, execute: (_, { context }) => contexts.push(context) });
    const model = scripted([call("a", "pay")], [call("b", "pay")], say("ok"));
    const secrets = { toolsContext: { pay: { [name]: key } }, runtimeContext: { [name]: key }, headers: { key } };
    const prepared = { ...secrets, providerOptions: { acme: { key } } };
    const run = await started((p) =>
      runAgent<ToolSet>(p, {
        model,
        prompt: "hi",
        tools: { pay },
        toolApproval: { pay: "user-approval" },
        ...options,
        prepareStep: ({ stepNumber }) => (stepNumber === 0 ? prepared : undefined),
      }),
    );
    const sent: string[] = [];
    run.cluster.onRequest = ({ body = "" }) => void sent.push(body);
    for (const id of ["a", "b"]) {
      await run.cluster.advance("1 min");
      await run.approve(id);
    }
    await run.result();
    expect(contexts).toEqual([{ [name]: key }, { [name]: key }]);
    expect(sent.join()).toContain("toolsContext");
    expect(sent.join()).not.toContain(key);
  },
);

test.each([
  ["never", 1],
  ["safe", 2],
] as const)('a tool with replay: "%s" executes %i times if its worker dies', async (replay, times) => {
  let calls = 0;
  const execute = () => (++calls === 1 ? new Promise<string>(() => undefined) : Promise.resolve("sent"));
  const model = scripted([call("c", "mail")], say("ok"));
  const tools = { mail: tool({ inputSchema, replay, execute }) };
  const agent = workflow(
    "agent",
    { version: 1 },
    async (p) => (await runAgent(p, { model, prompt: "hi", tools })).text,
  );
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const first = cluster.worker({ workflows: [agent] });
  const run = await cluster.client.start(agent);
  await expect.poll(() => calls).toBe(1);
  first.kill();
  cluster.worker({ workflows: [agent] });
  expect([await cluster.complete(run.result()), calls]).toEqual(["ok", times]);
});

test.for([
  ["an error", new Error("no response"), 1],
  ["a broken connection", new TypeError("fetch failed", { cause: new Error("reset") }), 1],
  ["a Failure", new Failure("declined"), 3],
] as const)("after %s, the repetitions of a call have their keys", async ([, error, count]) => {
  const keys: string[] = [];
  const execute = (_: unknown, options: { toolCallId: string }) => {
    if (keys.push(stepOf(options).idempotencyKey) < 3) throw error;
    return "paid";
  };
  const model = scripted(...["a", "b", "c", "d"].map((id) => [call(id, "pay")]), say("ok"));
  const run = await started((p) =>
    runAgent(p, { model, prompt: "hi", tools: { pay: tool({ inputSchema, execute }) } }),
  );
  await run.result();
  // The fourth call follows a success, so it is another payment.
  expect([new Set(keys.slice(0, 3)).size, new Set(keys).size]).toEqual([count, count + 1]);
});

test.for([{}, { retry: { attempts: 1 } }])(
  "a bug in a tool with %o pauses the run until it is resumed",
  async (pay) => {
    const keys: string[] = [];
    const execute = (_: unknown, options: { toolCallId: string }) => {
      if (keys.push(stepOf(options).idempotencyKey) === 1) throw new TypeError("receipt is undefined");
      return "paid";
    };
    const model = scripted([call("a", "pay")], say("ok"));
    const tools = { pay: tool({ inputSchema, execute }) };
    const run = await started((p) => runAgent(p, { model, prompt: "hi", tools, toolSteps: { pay } }));
    await run.cluster.advance("2h");
    const { Status, Problem } = await run.client.run(run.id).get();
    expect([Status, Problem?.Message, keys.length]).toEqual([
      "paused",
      expect.stringContaining("receipt is undefined"),
      1,
    ]);
    await run.client.resumeState(run.id);
    await run.result();
    expect([keys, toldTo(model)]).toEqual([[keys[0], keys[0]], [{ type: "text", value: "paid" }]]);
  },
);
