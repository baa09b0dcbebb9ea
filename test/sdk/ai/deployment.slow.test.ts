/** The options of an agent change while its run waits for an approval. */
import { tool, type ToolSet } from "ai";
import { expect, test } from "vitest";
import { z } from "zod";
import { activityTool, runAgent, type AgentOptions } from "../../../sdk/ai.ts";
import { activity, implement } from "../../../sdk/sdk.ts";
import { started } from "./fixture.ts";
import { call, say, scripted } from "./script.ts";

const inputSchema = z.object({});
const [scan, scanSoon] = [
  activity<object, string>("ocr", "scan"),
  activity<object, string>("ocr", "soon", { within: "1h" }),
];
const activities = [implement(scan, () => "scanned"), implement(scanSoon, () => "scanned soon")];
const toModelOutput = () => ({ type: "text", value: "converted" }) as const;

const kinds = {
  step: tool({ inputSchema, execute: () => "ran" }),
  converting: tool({ inputSchema, execute: () => "ran", toModelOutput }),
  strict: tool({ inputSchema: z.object({ id: z.string() }), execute: () => "ran" }),
  activity: activityTool(scan, { inputSchema }),
  deadline: activityTool(scanSoon, { inputSchema }),
  open: tool({ inputSchema, outputSchema: z.string() }),
  removed: undefined,
};
type Kind = keyof typeof kinds;

/** The model calls the tool twice, and the deployment comes while the second call waits. Returns both results. */
async function toldAcross(before: Partial<AgentOptions>, after: Partial<AgentOptions>) {
  const model = scripted([call("a", "get")], [call("b", "get")], say("ok"));
  const toolApproval: AgentOptions["toolApproval"] = ({ toolCall }) =>
    toolCall.toolCallId === "b" ? "user-approval" : "not-applicable";
  let deployed = before;
  const run = await started((p) => runAgent(p, { model, prompt: "hi", toolApproval, ...deployed }), { activities });
  await run.cluster.advance("1 min");
  deployed = after;
  await run.approve("b");
  const { messages } = await run.result();
  const results = messages.flatMap((message) => (message.role === "tool" ? message.content : []));
  return {
    ...run,
    told: results.map((part) => ("output" in part && "value" in part.output ? part.output.value : null)),
  };
}

const withTool = (get: ToolSet[string] | undefined) => ({ tools: get ? { get } : {} });
const gone = "The tool get was removed before this call could end.";

test.each<[Kind, Kind, unknown[]]>([
  ["step", "removed", ["ran", gone]],
  ["converting", "removed", ["converted", gone]],
  ["activity", "removed", ["scanned", gone]],
  ["deadline", "removed", ["scanned soon", gone]],
  ["step", "converting", ["ran", "converted"]],
  ["converting", "step", ["converted", "ran"]],
  ["step", "activity", ["ran", "scanned"]],
  ["activity", "step", ["scanned", "ran"]],
  ["activity", "deadline", ["scanned", "scanned soon"]],
  ["step", "open", ["ran"]],
  ["step", "strict", ["ran", expect.stringContaining("it has changed and refuses this input")]],
])("the tool %s becomes %s", async (before, after, told) => {
  expect((await toldAcross(withTool(kinds[before]), withTool(kinds[after]))).told).toEqual(told);
});

test("a call that was open stays open when its tool gets code", async () => {
  let get: ToolSet[string] = kinds.open;
  const run = await started(async (p) => {
    const { openToolCalls } = await runAgent(p, { model: scripted([call("a", "get")]), prompt: "hi", tools: { get } });
    await p.sleep("1h");
    return openToolCalls.length;
  });
  await run.cluster.advance("1 min");
  get = kinds.step;
  expect(await run.result()).toBe(1);
});

test("an agent becomes silent", async () => {
  const { told, chunks } = await toldAcross(withTool(kinds.step), { ...withTool(kinds.step), silent: true });
  expect([told, (await chunks()).at(-1)?.type]).toEqual([["ran", "ran"], "tool-approval-request"]);
});

test("a new prepareStep gets the steps that were stored without it", async () => {
  const seen: unknown[] = [];
  const prepareStep: AgentOptions["prepareStep"] = ({ steps }) =>
    void seen.push(steps.map(({ toolResults, usage }) => [toolResults[0]?.output as unknown, usage.totalTokens]));
  await toldAcross(withTool(kinds.step), { ...withTool(kinds.step), prepareStep });
  expect(seen).toEqual([
    [
      ["ran", 13],
      ["ran", 13],
    ],
  ]);
});
