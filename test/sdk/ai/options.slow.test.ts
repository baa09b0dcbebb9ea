/** What the options of `runAgent` do where `streamText` has nothing to compare: replays, activities and the stream. */
import { once } from "node:events";
import { tool, toolSearch, type ModelMessage, type ToolSet } from "ai";
import { expect, test } from "vitest";
import { z } from "zod";
import { activityTool, runAgent, type AgentOptions } from "../../../sdk/ai.ts";
import { activity } from "../../../sdk/sdk.ts";
import { partsOf, started } from "./fixture.ts";
import { call, say, scripted, toldTo } from "./script.ts";

const inputSchema = z.object({});

/** The run is replayed after the approval of its second call, so that call and the last model call have only the journal. */
async function replayed(options: Partial<AgentOptions>) {
  const contexts: unknown[] = [];
  const look = tool({ inputSchema, execute: (_, { context }) => (contexts.push(context), "found") });
  const model = scripted([call("a", "look")], [call("b", "look")], say("ok"));
  const toolApproval: AgentOptions["toolApproval"] = ({ toolCall }) =>
    toolCall.toolCallId === "b" ? "user-approval" : "not-applicable";
  const run = await started((p) =>
    runAgent<ToolSet>(p, { model, prompt: "hi", tools: { look }, toolApproval, ...options }).then(() => null),
  );
  await run.cluster.advance("1 min");
  await run.approve("b");
  await run.result();
  const { Records } = await run.client.getTimeline(run.id, { values: "full" });
  const stored = JSON.stringify([await run.client.getState(run.id), Records]);
  return { contexts, model, stored };
}

test("what prepareStep has changed survives a replay, and no context is stored", async () => {
  const history: ModelMessage[] = ["forgotten", "a long history"].map((content) => ({ role: "user", content }));
  const connection = new Map();
  const { contexts, model, stored } = await replayed({
    messages: history,
    toolsContext: { look: { tenant: "all", key: "a secret", connection } } as never,
    prepareStep: ({ stepNumber, messages, toolsContext }) => {
      const look = { ...(toolsContext as { look: object }).look, tenant: `tenant ${stepNumber + 1}` };
      const marked = messages.slice(1).map((one) => ({ ...one, providerOptions: { acme: { cache: true } } }));
      return stepNumber === 0 ? { toolsContext: { look }, messages: marked, instructions: "Later" } : undefined;
    },
  });
  const context = { tenant: "tenant 1", key: "a secret", connection };
  expect(contexts).toEqual([context, context]);
  expect(model.doStreamCalls[2]?.prompt.slice(0, 2)).toMatchObject([
    { role: "system", content: "Later" },
    { content: [{ text: "a long history" }], providerOptions: { acme: { cache: true } } },
  ]);
  expect(stored).not.toMatch(/tenant 1|a secret|a long history/);
});

test("a tool that a search has found is still offered after a replay", async () => {
  const look = tool({ inputSchema, deferLoading: true, needsApproval: true, execute: () => "found" });
  const model = scripted([call("s", "search", { query: "look" })], [call("c", "look")], say("ok"));
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools: { search: toolSearch(), look } }));
  await run.cluster.advance("1 min");
  await run.approve("c");
  await run.result();
  expect(model.doStreamCalls.map(({ tools }) => tools?.length)).toEqual([1, 2, 2]);
  expect(toldTo(model)).toEqual([{ type: "text", value: "found" }]);
});

test.each([
  ["its step", {}],
  ["the model's step", { onInputAvailable: () => undefined }],
])("a context that does not fit in %s ends the agent, and is not shown", async (_, more) => {
  let runs = 0;
  const look = tool({ inputSchema, contextSchema: z.object({ tenant: z.string() }), execute: () => ++runs, ...more });
  const model = scripted([call("c", "look")], say("ok"));
  const toolsContext = { look: { key: "a secret" } } as never;
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools: { look }, toolsContext }));
  await expect(run.result()).rejects.toMatchObject({ code: "tool_context" });
  expect([runs, model.doStreamCalls.length, (await run.chunks()).at(-1)?.type]).toEqual([0, 1, "error"]);
  expect(JSON.stringify([run.logs, await run.client.getState(run.id)])).not.toContain("a secret");
});

test.each<[NonNullable<AgentOptions["timeout"]>]>([[{ stepMs: 400 }], [400]])(
  "the timeout %j aborts a tool",
  async (timeout) => {
    const look = tool({
      inputSchema,
      execute: (_, { abortSignal }) =>
        once(abortSignal as AbortSignal, "abort").then(() => abortSignal?.throwIfAborted()),
    });
    const model = scripted([call("c", "look")], say("ok"));
    await (await started((p) => runAgent(p, { model, prompt: "hi", tools: { look }, timeout }))).result();
    expect(toldTo(model)).toEqual([{ type: "error-text", value: expect.stringMatching(/timeout/i) as string }]);
  },
);

test("toolMs limits an activity", async () => {
  const tools = { scan: activityTool(activity<object, string>("ocr", "scan"), { inputSchema }) };
  const model = scripted([call("c", "scan")], say("ok"));
  await (await started((p) => runAgent(p, { model, prompt: "hi", tools, timeout: { toolMs: 5000 } }))).result();
  expect(toldTo(model)).toEqual([{ type: "error-text", value: expect.stringContaining("within 5000ms") as string }]);
});

test("a silent agent publishes nothing, also if it fails or waits for an approval", async () => {
  const tools = { refund: tool({ inputSchema, needsApproval: true, execute: () => "paid" }) };
  const run = await started(async (p) => {
    const model = scripted([...say("Hidden"), call("c", "refund")], say("a label"));
    const { text } = await runAgent(p, { model, prompt: "hi", tools, silent: true });
    await runAgent(p, { model, messages: [], silent: true }).catch(() => undefined);
    return runAgent(p, { model: scripted(say(`It is ${text}`)), prompt: "hi" });
  });
  await run.approve("c");
  const chunks = await run.chunks();
  expect(await partsOf(chunks)).toEqual(["step-start", "text It is a label"]);
  expect(chunks.map(({ type }) => type).join(" ")).toBe(
    "start start-step text-start text-delta text-end finish-step finish",
  );
});

test.each([true, "user_approval", { type: "ask" }])(
  "a function of toolApproval that returns %j calls no tool",
  async (status) => {
    let refunds = 0;
    const tools = { refund: tool({ inputSchema, execute: () => ++refunds }) };
    const approve = () => status as never;
    for (const toolApproval of [approve, { refund: approve }]) {
      const model = scripted([call("a", "refund")], say("ok"));
      const run = await started((p) => runAgent(p, { model, prompt: "hi", tools, toolApproval }));
      await expect(run.result()).rejects.toThrow("a function of `toolApproval` must return");
      expect([refunds, model.doStreamCalls.length]).toEqual([0, 1]);
    }
  },
);

test("a function of `toolApproval` that throws once does not fail the agent", async () => {
  const tools = { refund: tool({ inputSchema, execute: () => "done" }) };
  const model = scripted([call("a", "refund")], [call("a", "refund")], say("ok"));
  let asked = 0;
  const toolApproval = () => (++asked === 1 ? Promise.reject(new Error("no database")) : ("approved" as const));
  const modelStep = { retry: { first: 0 } };
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools, toolApproval, modelStep }));
  expect(await run.result()).toMatchObject({ text: "ok" });
});

test("the model gets the JSON of a plain object that a tool throws", async () => {
  const thrown = { code: 5 } as unknown as Error;
  const tools = { refund: tool({ inputSchema, execute: (): Promise<string> => Promise.reject(thrown) }) };
  const model = scripted([call("a", "refund")], say("ok"));
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools }));
  await run.result();
  expect(toldTo(model)[0]?.value).toBe('{"code":5}');
});

test("the model learns that a tool has run whose output cannot be stored", async () => {
  const tools = { refund: tool({ inputSchema, execute: () => ({ cents: /1/ }) }) };
  const model = scripted([call("a", "refund")], say("ok"));
  const run = await started((p) => runAgent(p, { model, prompt: "hi", tools }));
  await run.result();
  expect(toldTo(model)[0]?.value).toMatch(/^The tool has run, but the output of the tool cannot be stored/);
});
