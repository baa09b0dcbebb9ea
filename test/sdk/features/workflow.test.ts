/** `workflow()`, the handle of its runs, and labels that follow variables. */
import { expect, test } from "vitest";
import { z } from "zod";
import { Failure, typed, workflow } from "../../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const signals = { invoice: z.string().transform((text) => text.toUpperCase()) };
const vars = typed<{ invoice: string }>();
const order = workflow("order", { version: 1, signals, vars, labels: ["invoice"] }, async (p) => {
  await p.step("begin", () => null);
  await p.loop(null, async (_, p) => {
    const invoice = await p.inbox("invoice");
    if (invoice === "FAIL") throw new Failure("failed");
    if (invoice === "END") return p.done();
    p.vars.invoice = invoice;
    return null;
  });
  return p.vars.invoice;
});

async function labelAfter(change: Promise<unknown>) {
  await change;
  await cluster.untilQuiescent();
  return (await cluster.client.run("order/1").get()).Labels?.["invoice"];
}

test("what start returns is a plain value with the verbs of a run", async () => {
  const warnings: string[] = [];
  quietWorker({ workflows: [order], warn: (text) => warnings.push(text) });
  const run = await cluster.client.start(order, null, { id: "1" });
  expect(run).toStrictEqual({ id: "order/1", created: true });
  const shown = run.vars({ until: "invoice" });
  expect((await failureOf(run.tell("invoice", 7 as never))).message).toContain("the signal invoice");
  await cluster.client.run(order, "1").tell("invoice", "a");
  expect(await shown).toEqual({ invoice: "A" });
  await cluster.client.startAndTell(order, null, "invoice", "end", { id: "1" });
  expect([await run.result(), await run.cancel(), warnings]).toEqual(["A", false, []]);
});

test("a workflow has a handle of another run", async () => {
  const clerk = workflow("clerk", { version: 1 }, async (p) => {
    const other = p.run(order, "1");
    for (const text of ["b", "end"]) await other.tell("invoice", text);
    return other.result();
  });
  quietWorker({ workflows: [order, clerk] });
  await cluster.client.start(order, null, { id: "1" });
  expect(await (await cluster.client.start(clerk)).result()).toBe("B");
});

test("a label follows its variable through a loop, a retry, the end, a fork and a reset", async () => {
  quietWorker({ workflows: [order] });
  const run = cluster.client.run(order, "1");
  expect(await labelAfter(cluster.client.start(order, null, { id: "1", labels: { invoice: "none" } }))).toBe("none");
  expect(await labelAfter(run.tell("invoice", "a"))).toBe("A");
  expect(await labelAfter(run.tell("invoice", "b"))).toBe("B");
  expect(await labelAfter(run.tell("invoice", "fail"))).toBe("B");
  expect(await labelAfter(run.retry({ from: "begin", dropSignals: true }))).toBeUndefined();
  await run.tell("invoice", "c");
  await labelAfter(run.tell("invoice", "end"));
  const { Runs } = await cluster.client.listRuns({ labels: { invoice: "C" } });
  expect(Runs).toMatchObject([{ ID: "order/1", Status: "completed" }]);
  const fork = await cluster.client.fork(run);
  expect(await labelAfter(run.reset("begin", { dropSignals: true }))).toBeUndefined();
  expect((await cluster.client.run(fork.id).get()).Labels?.["invoice"]).toBeUndefined();
});

test.for([
  ["x".repeat(257), 0, "256 bytes"],
  ["a\nb", 0, "one line"],
  ["a", 15, "15 other labels"],
] as const)("a label that does not fit is skipped with a warning (%#)", async ([value, others, why]) => {
  const warnings: string[] = [];
  quietWorker({ workflows: [order], warn: (text) => warnings.push(text) });
  const labels = Object.fromEntries(Array.from({ length: others }, (_, n) => [`l${n}`, "x"]));
  const run = await cluster.client.start(order, null, { id: "1", labels });
  expect(await labelAfter(run.tell("invoice", value))).toBeUndefined();
  expect([(await run.get()).Status, ...warnings]).toEqual(["waiting", expect.stringContaining(why)]);
});

test.for([
  [{ signals: { stop: null } }, "signals.stop must be a Standard Schema"],
  [{ requests: { add: typed() } }, "requests.add.input must be a Standard Schema"],
  [{ requests: { "a/b": { input: typed(), output: typed() } } }, "no slash"],
  [{ labels: ["slct"] }, "the name of a label"],
] as const)("a wrong declaration throws at once (%#)", ([options, message]) => {
  expect(() => workflow("wrong", { version: 1, ...(options as object) }, (p) => p.sleep(1))).toThrow(message);
});
