/** What a step notes for the timeline, and that its name has no meaning there. */
import { expect, test } from "vitest";
import { summarize } from "../../runs/format/values/step-summary.ts";
import { tokensOf } from "../../runs/views/timeline-tokens.ts";
import { activity, encrypted, implement, typed, workflow, type RunContext, type StepNotes } from "../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";
import { pass, startWorker } from "./fixture.ts";

useTestCluster();

const response = { score: 0.93, usage: { inputTokens: 3, outputTokens: 4 }, content: [{ type: "text", text: "hi" }] };

const copies = (length: number) => ({ list: Array.from({ length }, () => ({ path: [] })) });

type Code = (p: RunContext) => Promise<unknown>;

/** Runs `code`, and then waits. */
async function start(code: Code, keep: "timeline" | "result" = "timeline"): Promise<string[]> {
  const warnings: string[] = [];
  const main = workflow("main", { version: 1, keep, signals: { go: typed() } }, (p) =>
    code(p).then(() => p.inbox("go")),
  );
  startWorker({ workflows: [main], warn: (line) => void warnings.push(line) });
  await cluster.client.start(main, null, { id: "1" });
  await pass(10);
  return warnings;
}

async function steps(id = "main/1", client = cluster.client): Promise<object[]> {
  const { Records } = await client.getTimeline(id, { values: "full" });
  return Records.filter(({ Kind }) => Kind === "step").map(({ Name, Output, Tokens }) => ({ Name, Output, Tokens }));
}

async function likeAnAgent(p: RunContext): Promise<null> {
  await p.step("model", () => response);
  await p.step("~ui", () => "drawn");
  return null;
}

async function withNotes(p: RunContext): Promise<null> {
  await p.step("log", () => "noise", { notes: () => ({ hidden: true }) });
  await p.step("rate", () => response, { notes: ({ usage }) => ({ summary: { path: ["score"] }, counts: usage }) });
  return null;
}

const rated = [{ Name: "rate", Output: 0.93, Tokens: { Input: 3, Output: 4 } }];

test.each(["timeline", "result"] as const)("steps named as those of an agent show their results: %s", async (keep) => {
  await start(likeAnAgent, keep);
  expect(await steps()).toEqual([
    { Name: "model", Output: response },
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

test("the preview of a retry names such a step and a hidden one, but not what an agent hides", async () => {
  await start(async (p) => {
    await likeAnAgent(p);
    await withNotes(p);
    await p.step("~ui reset", () => null, { notes: () => ({ hidden: true }) });
    await p.step("fail", () => Promise.reject(new Error("no")), { retry: { attempts: 1 } });
  });
  const { Again } = await cluster.client.previewRetry("main/1", { from: "model" });
  expect(Again.map(({ Name }) => Name)).toEqual(["model", "~ui", "log", "rate", "fail"]);
});

test("the preview names a hidden step of the iteration that has failed", async () => {
  await start((p) =>
    p.loop(0, async (_, p) => {
      await withNotes(p);
      return p.step<number>("fail", () => Promise.reject(new Error("no")), { retry: { attempts: 1 } });
    }),
  );
  const { Again } = await cluster.client.previewRetry("main/1", { from: "log" });
  expect(Again.flatMap(({ Name }) => Name ?? [])).toEqual(["log", "rate", "fail"]);
});

test("a loop with more step names than totals still sums all tokens", async () => {
  const notes = () => ({ counts: { inputTokens: 10, outputTokens: 1 } });
  await start((p) =>
    p.loop(0, (n, p) => (n < 30 ? p.step(`ask ${n}`, () => n + 1, { notes }) : p.inbox<number>("next"))),
  );
  const timeline = await cluster.client.getTimeline("main/1");
  expect(tokensOf(timeline)).toEqual({ Input: 300, Output: 30 });
  expect(timeline.Totals?.slice(20)).toMatchObject([{ Name: "(other steps)", Count: 10 }]);
});

test.each(["timeline", "result"] as const)("any step can be hidden, or have a summary and counts: %s", async (keep) => {
  await start(withNotes, keep);
  expect(await steps()).toEqual(rated);
});

test("a codec covers the notes", async () => {
  const codec = encrypted(new Uint8Array(32));
  const client = cluster.newClient({ codec });
  const main = workflow("main", { version: 1 }, withNotes);
  cluster.worker({ workflows: [main], codec });
  await cluster.complete((await client.start(main, null, { id: "1" })).result());
  expect(await steps("main/1", client)).toEqual(rated);
  expect(JSON.stringify(await cluster.client.getState("main/1"))).not.toMatch(/score|inputTokens/);
});

test.each<[string, () => unknown, string]>([
  ["throw", () => JSON.parse("{") as unknown, "JSON"],
  ["have a summary of another form", () => ({ summary: "short" }), "`summary` needs `path`"],
  ["have a summary with an unknown member", () => ({ summary: { at: ["score"] } }), "`summary` needs `path`"],
  ["have counts that are no whole numbers", () => ({ counts: { inputTokens: "3" } }), "`counts` needs"],
  ["have a count that is NaN", () => ({ counts: { inputTokens: NaN } }), "`counts` needs"],
  ["have a negative count", () => ({ counts: { outputTokens: -1 } }), "`counts` needs"],
  ["have counts with other names", () => ({ counts: { input_tokens: 5 } }), "`counts` needs"],
  ["have one number as counts", () => ({ counts: 5 }), "`counts` needs"],
  ["have an unknown field", () => ({ hiden: true }), "`hiden` is not a note"],
  ["are a number", () => 5, "must return an object"],
  ["have a string as hidden", () => ({ hidden: "yes" }), "`hidden` must be true or false"],
  ["are async", () => Promise.resolve({ hidden: true }), "must not be async"],
  ["are async and reject", () => Promise.reject(new Error("late")), "must not be async"],
  ["repeat the result too often", () => ({ summary: copies(5) }), "more than 4 times the size of the result"],
])("notes that %s cause a warning, and the step keeps its result", async (_, notes, cause) => {
  const warnings = await start((p) => p.step("rate", () => response, { notes: notes as () => StepNotes }));
  expect(await steps()).toEqual([{ Name: "rate", Output: response }]);
  expect(warnings).toEqual([expect.stringContaining("step rate of main: its `notes` are ignored")]);
  expect(warnings[0]).toContain(cause);
});

test("each step name with wrong notes warns once, up to a limit", async () => {
  const notes = () => ({ counts: { inputTokens: -1 } });
  const warnings = await start(async (p) => {
    for (let n = 0; n < 60; n++) await p.step(`ask ${Math.floor(n / 2)}`, () => n, { notes });
  });
  const names = Array.from({ length: 20 }, (_, n) => `step ask ${n} of main`);
  expect(warnings.map((line) => /step ask \d+ of main/.exec(line)?.[0])).toEqual([...names, "step ask 20 of main"]);
  expect(warnings.at(-1)).toContain("Further steps of main with wrong notes are not reported");
});

test("a summary may name a part twice", async () => {
  const text = { path: ["text"] };
  const notes = () => ({ summary: { fields: { title: text, body: text } } });
  const warnings = await start((p) => p.step("write", () => ({ text: "most of the result", pin: 7 }), { notes }));
  expect(await steps()).toEqual([
    { Name: "write", Output: { title: "most of the result", body: "most of the result" } },
  ]);
  expect(warnings).toEqual([]);
});

test("a summary has only parts of its value, and at most four times its size", () => {
  const value = { words: ["a", 1, "b"] };
  const join = [0, 1, 2, 3].map((at) => ["words", at]);
  const fields = { text: { join }, rest: { list: [{ path: ["constructor"] }] } };
  expect(summarize(value, { fields })).toEqual({ text: "ab", rest: [null] });
  expect(summarize(value, copies(4))).toEqual([value, value, value, value]);
  expect(summarize(value, copies(5))).toBe("(the summary is too large)");
});
