/** Each rule of docs/sdk/limits.md, with a crash at every write. Most use the definitions of its example. */
import { expect, test } from "vitest";
import * as example from "../../../examples/flow-control.ts";
import { implement, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { explore, type TestCluster } from "../../../src/testing/testing.ts";
import { failureOf } from "../cluster-fixture.ts";

/** Longer than the takeover after a crash. */
const settled = "6s";
const single = { runs: 0 };

/** A workflow with the limits of `definition`. Its runs say that they have begun, and wait for the channel `go`. */
function held<Input>(definition: { name: string; limits?: unknown }) {
  const run = async (p: RunContext) => {
    p.vars["begun"] = true;
    await p.select({ go: p.recv("go") });
  };
  return { ...workflow<Input>(definition.name, { version: 1 }, run), limits: definition.limits as undefined };
}

async function begun({ client }: TestCluster): Promise<string[]> {
  const { States } = await client.listStates({ status: "waiting" });
  return States.flatMap(({ ID, Vars }) => (Vars?.["begun"] ? ID.slice(ID.indexOf("/") + 1) : []));
}

test("the backlog of one tenant does not keep another one waiting, and a raised limit reaches it", async () => {
  const report = held<{ tenant: string }>(example.report);
  const scenario = async (cluster: TestCluster) => {
    for (const id of ["a1", "a2", "a3", "b1"]) await cluster.client.start(report, { tenant: id[0] ?? "" }, { id });
    await cluster.advance(settled);
    expect((await begun(cluster)).map((id) => id[0]).join("")).toBe("aab");
    await cluster.client.setLimit("report", { concurrency: 4 });
    await cluster.client.setLimit("report", { concurrency: 3, key: "a" });
    await cluster.advance(settled);
    expect(await begun(cluster)).toHaveLength(4);
  };
  await explore(report, { ...single, scenario });
});

test("a deployment raises a limit for the runs that wait", async () => {
  const jobWith = (concurrency: number) => held(workflow("job", { version: 1, concurrency }, () => Promise.resolve()));
  const [old, raised] = [jobWith(1), jobWith(2)];
  const before: number[] = [];
  const scenario = async (cluster: TestCluster) => {
    const deploy = (job: typeof old) => cluster.worker({ workflows: [job], lease: "1s", warn: () => undefined });
    await cluster.untilQuiescent();
    deploy(old);
    await cluster.advance("1m");
    for (const id of ["1", "2", "3"]) await cluster.client.start(old, null, { id });
    await cluster.advance(settled);
    before.push((await begun(cluster)).length);
    deploy(raised);
    await cluster.advance("1m");
    expect(await begun(cluster)).toHaveLength(2);
  };
  await explore(raised, { ...single, scenario });
  // The worker that follows a crash has the raised limit, so an early crash is an early deployment.
  expect(new Set(before)).toEqual(new Set([1, 2]));
});

test("two workflows that list two shared limits in opposite orders do not deadlock", async () => {
  const limits = ["x", "y"].map((name) => ({ name, limit: 1 }));
  const both = [limits, limits.toReversed()].map((concurrency, n) =>
    workflow(`w${n}`, { version: 1, concurrency }, async (p) => (await p.sleep("1m"), p.now())),
  );
  const scenario = async ({ client }: TestCluster) => {
    const [one = 0, other = 0] = await Promise.all(both.map(async (each) => (await client.start(each)).result()));
    expect(Math.abs(one - other)).toBeGreaterThanOrEqual(60_000);
  };
  await explore(both, { runs: 3, scenario });
});

test("weights and attempts count for a shared rate, and a 429 holds its queue", async () => {
  let calls: { at: number; tokens: number }[] = [];
  const scenario = async (cluster: TestCluster) => {
    const { client, time } = cluster;
    calls = [];
    example.outside.model = ({ text, tokens }) => {
      const status = calls.push({ at: time.now(), tokens }) === 1 ? 429 : 200;
      return Promise.resolve({ status, retryAfter: 60, text });
    };
    const first = await client.start(example.summarise, { text: "a", tokens: 600 });
    await cluster.advance(settled);
    // The 429 is lost if its worker dies, or a second execution has responded.
    const isHeld = (await first.get()).Status === "waiting" && calls.length === 1;
    const second = await client.start(example.translate, { text: "b", tokens: 700 });
    expect([await first.result(), await second.result()]).toEqual(["a", "b"]);
    const times = [...new Set(calls.map(({ at }) => at))];
    if (isHeld) expect((times[1] ?? 0) - (times[0] ?? 0)).toBeGreaterThanOrEqual(60_000);
    for (const [n, at] of times.slice(1).entries()) expect(at - (times[n] ?? 0)).toBeGreaterThanOrEqual(1000);
    expect(new Set(calls.map(({ at, tokens }) => `${at} ${tokens}`)).size).toBe(times.length);
  };
  await explore([], { ...single, activities: example.activities, scenario });
});

test.for([
  ["drop", example.sync, ["1"], "2", "it was dropped, because the concurrency limit sync is full"],
  ["replace", example.build, ["2"], "1", "a newer run has replaced it"],
] as const)("%s at a full limit", async ([, definition, running, ended, message]) => {
  const workflow = held<string>(definition);
  const scenario = async (cluster: TestCluster) => {
    for (const id of ["1", "2"]) {
      await cluster.client.start(workflow, "main", { id });
      await cluster.advance(settled);
    }
    expect(await failureOf(cluster.client.run(`${workflow.name}/${ended}`).result())).toMatchObject({
      code: "cancelled",
      message,
    });
    expect(await begun(cluster)).toEqual(running);
  };
  await explore(workflow, { runs: 3, scenario });
});

test("a rate counts the starts of tasks, not their passes", async () => {
  const task = {
    ...example.translate,
    limits: workflow("mail", { version: 1, rate: "1/2s" }, () => Promise.resolve()).limits,
  };
  let starts = new Map<string, number>();
  let now = () => 0;
  const run = implement(task, ({ text }) => (starts.has(text) || starts.set(text, now()), text));
  const scenario = async ({ client, time }: TestCluster) => {
    [starts, now] = [new Map<string, number>(), time.now];
    await Promise.all(["a", "b"].map(async (text) => (await client.start(task, { text, tokens: 1 })).result()));
    const [one = 0, other = 0] = starts.values();
    expect(other - one).toBeGreaterThanOrEqual(2000);
  };
  await explore([], { runs: 3, activities: [run], scenario });
});
