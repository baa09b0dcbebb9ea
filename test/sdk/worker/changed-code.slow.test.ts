/** Changed code that keeps its version, and leaves out what its run has recorded, pauses the run or gets a warning. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;

const inOrder =
  (...all: Code[]): Code =>
  async (p) => {
    for (const one of all) await one(p);
  };
const charge: Code = (p) => p.step("charge", () => 1);
const ship: Code = (p) => p.step("ship", () => 1);
const wait: Code = (p) => p.inbox("go");
const fail: Code = () => Promise.reject(new Failure("no"));
const down: Code = (p) =>
  p.step("down", () => Promise.reject(new Error("down")), { retry: { first: "1h", max: "1h" } });
const spawn: Code = (p) => Promise.resolve(p.spawn({ name: "mail", version: "1" }, null));
const defer: Code = (p) => Promise.resolve(p.defer(() => inOrder(ship, wait)(p)));
const branch =
  (code: Code): Code =>
  (p) =>
    p.go(code);
const twice =
  (code: Code): Code =>
  (p) =>
    p.loop(0, (n, p) => code(p).then(() => (n === 1 ? p.done() : n + 1)));

async function warningsOf(before: Code, after: Code): Promise<string[]> {
  const first = quietWorker({ workflows: [workflow("job", { version: 1 }, before)] });
  const ids = ["1", "2"];
  for (const id of ids) await cluster.client.start({ name: "job", version: "1" }, null, { id });
  await cluster.advance("1m");
  await cluster.complete(first.stop());
  const warnings: string[] = [];
  quietWorker({ workflows: [workflow("job", { version: 1 }, after)], warn: (text) => void warnings.push(text) });
  for (const id of ids) await cluster.client.run(`job/${id}`).tell("go", 1);
  await cluster.advance("2h");
  return warnings;
}

test.for<[string, Code, Code, string]>([
  ["returns before a step", inOrder(charge, ship, wait), charge, "step ship"],
  ["returns before a wait", inOrder(charge, wait), charge, "recv job/"],
  ["returns before a step in backoff", inOrder(charge, down), charge, "step down"],
  ["lacks a compensation", inOrder(defer, charge, fail), inOrder(charge, fail), "step ship"],
  ["ends an iteration before its wait", twice(inOrder(charge, wait)), inOrder(twice(charge), wait), "recv job/"],
  ["ends a branch before its child", inOrder(branch(spawn), wait), inOrder(branch(inOrder()), wait), "spawn mail"],
])("code that %s pauses the run", async ([, before, after, label]) => {
  await warningsOf(before, after);
  const { Problem } = await cluster.client.run("job/1").get();
  expect(Problem).toMatchObject({ Code: "code_changed", Message: expect.stringContaining(label) as string });
});

test("a higher version may leave out recorded work, in each later replay too", async () => {
  const first = quietWorker({ workflows: [workflow("job", { version: 1 }, inOrder(branch(spawn), wait))] });
  const run = await cluster.client.start({ name: "job", version: "1" }, null);
  await cluster.advance("1m");
  await cluster.complete(first.stop());
  const later = inOrder(branch(inOrder()), wait, (p) => p.sleep("1h"));
  quietWorker({ workflows: [workflow("job", { version: 2, migrate: true }, later)] });
  await cluster.client.run(run.id).tell("go", 1);
  await cluster.advance("2h");
  expect((await run.get()).Status).toBe("completed");
});

test.for<[string, Code, Code]>([
  ["fails before a step", inOrder(charge, ship, wait), inOrder(charge, fail)],
  ["swaps two steps", inOrder(charge, ship, wait), inOrder(ship, charge, wait)],
  ["renames a step in a loop", twice(inOrder(charge, wait)), twice(inOrder(ship, wait))],
  ["ends an iteration before a step", twice(inOrder(charge, ship, wait)), inOrder(twice(charge), wait)],
  ["ends a branch before a step", inOrder(branch(charge), wait), inOrder(branch(inOrder()), wait)],
  ["has another case", wait, (p) => p.select({ go: p.inbox("go"), late: p.after("1h") })],
])("the run is paused for code that %s", async ([, before, after]) => {
  await warningsOf(before, after);
  expect(await cluster.client.run("job/1").get()).toMatchObject({ Status: "paused" });
});

test("code that only adds to its end gets no warning", async () => {
  const code = inOrder(charge, branch(spawn), (p) => Promise.race([down(p), wait(p)]));
  const warnings = await warningsOf(code, inOrder(code, ship));
  expect(warnings.filter((text) => text.includes("journal"))).toEqual([]);
});
