/** What a step notes for the timeline, and that its name has no meaning there. */
import { expect, test } from "vitest";
import { summarize } from "../../protocol/step-summary.js";
import { activity, encrypted, implement, process, type ProcessContext, type StepNotes } from "../../sdk/sdk.js";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.js";
import { pass, startWorker } from "./fixture.js";

useTestCluster();

const answer = { score: 0.93, usage: { inputTokens: 3, outputTokens: 4 }, content: [{ type: "text", text: "hi" }] };

type Code = (p: ProcessContext) => Promise<unknown>;

/** Runs `code`, and then waits. */
async function start(code: Code, keep: "timeline" | "result" = "timeline"): Promise<string[]> {
  const warnings: string[] = [];
  const main = process("main", { version: 1, keep }, (p) => code(p).then(() => p.inbox("go")));
  startWorker({ processes: [main], warn: (line) => void warnings.push(line) });
  await cluster.client.start(main, null, { id: "1" });
  await pass(10);
  return warnings;
}

async function steps(id = "main/1", client = cluster.client): Promise<object[]> {
  const { Records } = await client.getTimeline(id, { values: "full" });
  return Records.filter(({ Kind }) => Kind === "step").map(({ Name, Output, Tokens }) => ({ Name, Output, Tokens }));
}

async function likeAnAgent(p: ProcessContext): Promise<null> {
  await p.step("model", () => answer);
  await p.step("~ui", () => "drawn");
  return null;
}

async function withNotes(p: ProcessContext): Promise<null> {
  await p.step("log", () => "noise", { notes: () => ({ hidden: true }) });
  await p.step("rate", () => answer, { notes: ({ usage }) => ({ summary: { path: ["score"] }, counts: usage }) });
  return null;
}

const rated = [{ Name: "rate", Output: 0.93, Tokens: { Input: 3, Output: 4 } }];

test.each(["timeline", "result"] as const)("steps named as those of an agent show their results: %s", async (keep) => {
  await start(likeAnAgent, keep);
  expect(await steps()).toEqual([
    { Name: "model", Output: answer },
    { Name: "~ui", Output: "drawn" },
  ]);
});

test("they stay in the timeline after their iteration, and have no tokens", async () => {
  await start((p) => p.loop(0, (n, p) => (n === 0 ? likeAnAgent(p).then(() => 1) : p.inbox<number>("next"))));
  expect(await steps()).toEqual([{ Name: "model" }, { Name: "~ui" }]);
  expect((await cluster.client.getTimeline("main/1")).Totals).toEqual([
    { Name: "model", Count: 1, Ms: 0 },
    { Name: "~ui", Count: 1, Ms: 0 },
  ]);
});

test("an activity with such a name shows its step", async () => {
  const draw = activity<null, string>("screen", "~ui");
  startWorker({ activities: [implement(draw, () => "drawn")] });
  await start(async (p) => p.call(draw, null));
  const [task] = (await cluster.client.listRuns({ type: "screen" })).Runs;
  expect(await steps(task?.ID)).toEqual([{ Name: "~ui", Output: "drawn" }]);
});

test("the preview of a retry names such a step, and no hidden one", async () => {
  await start(async (p) => {
    await likeAnAgent(p);
    await withNotes(p);
    await p.step("fail", () => Promise.reject(new Error("no")), { retry: { attempts: 1 } });
  });
  const { Again } = await cluster.client.previewRetry("main/1", { from: "model" });
  expect(Again.map(({ Name }) => Name)).toEqual(["model", "~ui", "rate", "fail"]);
});

test.each(["timeline", "result"] as const)("any step can be hidden, or have a summary and counts: %s", async (keep) => {
  await start(withNotes, keep);
  expect(await steps()).toEqual(rated);
});

test("a codec covers the notes", async () => {
  const codec = encrypted(new Uint8Array(32));
  const client = cluster.newClient({ codec });
  const main = process("main", { version: 1 }, withNotes);
  cluster.worker({ processes: [main], codec });
  await cluster.complete(client.result(await client.start(main, null, { id: "1" })));
  expect(await steps("main/1", client)).toEqual(rated);
  expect(JSON.stringify(await cluster.client.getState("main/1"))).not.toMatch(/score|inputTokens/);
});

test.each<[string, () => unknown, string]>([
  ["throw", () => JSON.parse("{") as unknown, "JSON"],
  ["have a summary of another form", () => ({ summary: "short" }), "`summary` needs `path`"],
  ["have a summary with an unknown member", () => ({ summary: { at: ["score"] } }), "`summary` needs `path`"],
  ["have counts that are no whole numbers", () => ({ counts: { inputTokens: "3" } }), "`counts` needs"],
])("notes that %s cause a warning, and the step keeps its result", async (_, notes, cause) => {
  const warnings = await start((p) => p.step("rate", () => answer, { notes: notes as () => StepNotes }));
  expect(await steps()).toEqual([{ Name: "rate", Output: answer }]);
  expect(warnings).toEqual([expect.stringContaining("step rate of main: its `notes` are ignored")]);
  expect(warnings[0]).toContain(cause);
});

test("a summary has only parts of its value, and cannot multiply them", () => {
  const value = { words: ["a", 1, "b"] };
  const join = [0, 1, 2, 3].map((at) => ["words", at]);
  const fields = { text: { join }, rest: { list: [{ path: ["constructor"] }] } };
  expect(summarize(value, { fields })).toEqual({ text: "ab", rest: [null] });
  expect(summarize(value, { list: [{ path: [] }, { path: [] }] })).toBe(value);
});
