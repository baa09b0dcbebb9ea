/**
 * What becomes of the other branches of a run when it fails or is cancelled: they stop before anything is compensated.
 */
import { once } from "node:events";
import { beforeEach, expect, test } from "vitest";
import { activity, Failure, implement, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { failureOf, until } from "../cluster-fixture.ts";

/** What happened outside of the runs, in order. */
let log: string[] = [];
beforeEach(() => void (log = []));
const note = (p: RunContext, what: string) => p.step(what, () => void log.push(what));

/** Fails at once, and compensates that for two hours. What it shares `p` with would go on for an hour. */
async function failing(p: RunContext): Promise<void> {
  p.defer(async () => {
    await p.sleep("1h");
    await note(p, "compensate");
    await p.sleep("1h");
    await note(p, "compensated");
  });
  void p.go(async (p) => {
    await p.sleep("20m");
    await note(p, "charge");
    await p.sleep("1 day");
  });
  const shipping = async () => {
    await p.sleep("30m");
    await note(p, "ship");
    await p.sleep("20m");
    await note(p, "bill");
  };
  const reserving = p.step("reserve", () => {
    throw new Failure("no stock", { code: "sold_out" });
  });
  await Promise.all([shipping(), reserving]);
}

test("no other branch continues while a failed run compensates", async () => {
  const cluster = createTestCluster();
  const order = workflow("order", { version: 1 }, failing);
  cluster.worker({ workflows: [order], cached: 0 });
  const started = await cluster.client.start(order, null);
  expect(await cluster.complete(failureOf(started.result()))).toMatchObject({ code: "sold_out" });
  expect(log).toEqual(["compensate", "compensated"]);
  await cluster.close();
});

type Charge = (p: RunContext) => ReturnType<RunContext["step"]>;

test.for<[string, (p: RunContext, charge: Charge) => PromiseLike<unknown>]>([
  [
    "its branch in a loop",
    (p, charge) => p.loop(0, (_, p) => p.select({ won: p.recv("stop"), lost: p.go(charge) }).then(() => p.done())),
  ],
  ["it", (p, charge) => p.select({ won: p.recv("stop"), lost: charge(p) })],
])("a worker warns if a step completes after %s has lost a select", async ([, code]) => {
  const cluster = createTestCluster();
  const warnings: string[] = [];
  const charge: Charge = (p) =>
    p.step("charge", async ({ signal }) => {
      log.push("charging");
      await once(signal, "abort");
      log.push("charged");
    });
  const order = workflow("order", { version: 1 }, async (p) => void (await code(p, charge)));
  cluster.worker({ workflows: [order], newsAfter: 0, warn: (line) => warnings.push(line) });
  const run = await cluster.client.start(order, null, { id: "1" });
  await until(() => log.includes("charging"));
  await cluster.client.send("stop", 0, { wait: "1m" });
  await until(() => log.includes("charged"));
  await cluster.complete(run.result());
  expect(warnings).toEqual([expect.stringContaining('order/1: the step "charge" has completed')]);
  await cluster.close();
});

test("a branch whose step has completed is compensated, even if a value that the worker had not seen has won", async () => {
  const cluster = createTestCluster();
  const charge = async (p: RunContext) => {
    await p.step("charge", () => cluster.client.send("stop", 0, { wait: "1m" }).then(() => null));
    p.defer(() => note(p, "refund"));
  };
  const order = workflow("order", { version: 1 }, async (p) => {
    const { tag } = await p.select({ stopped: p.recv("stop"), charged: p.go(charge) });
    throw new Failure(tag);
  });
  cluster.worker({ workflows: [order] });
  const run = await cluster.client.start(order, null, { id: "1" });
  expect([(await cluster.complete(failureOf(run.result()))).message, log]).toEqual(["stopped", ["refund"]]);
  await cluster.close();
});

test("a value that loses a race during a step stays for a run in memory", async () => {
  const cluster = createTestCluster();
  await cluster.client.makeChannel("second", 1);
  const send = (chan: string) => cluster.client.send(chan, chan, { wait: "1m" });
  const order = workflow("order", { version: 1 }, async (p) => {
    const sending = p.step("send", async () => {
      await Promise.all([send("first"), send("second")]);
      await until(() => log.includes("raced"));
    });
    const winner = await Promise.race([p.recv("first"), p.recv("second")]);
    await Promise.all([sending, note(p, "raced")]);
    await p.sleep("1m");
    return [winner, await p.recv("second")];
  });
  cluster.worker({ workflows: [order], newsAfter: 0 });
  const run = await cluster.client.start(order, null);
  await cluster.advance("2m");
  expect(await run.get()).toMatchObject({ Status: "completed", Output: ["first", "second"] });
  await cluster.close();
});

test.for([
  ["in time", "5s", ["paid"]],
  ["late", "1h", ["timeout", "paid"]],
] as const)("a value that comes %s for a scope, while no worker runs, is used once", async ([, time, events]) => {
  const cluster = createTestCluster();
  await cluster.client.makeChannel("payments", 1);
  const order = workflow("order", { version: 1 }, async (p) => {
    const pay = (p: RunContext) => p.recv("payments").then(() => note(p, "paid"));
    await p.scope(pay, { timeout: "10s" }).then(undefined, () => note(p, "timeout").then(() => pay(p)));
  });
  const first = cluster.worker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  await cluster.advance("1s");
  first.kill();
  await cluster.advance(time);
  await cluster.client.send("payments", 1);
  cluster.worker({ workflows: [order] });
  await cluster.advance("1m");
  expect([(await run.get()).Status, log]).toEqual(["completed", events]);
  await cluster.close();
});

test("the activities that a failed run has called are cancelled before it compensates anything", async () => {
  const cluster = createTestCluster();
  const slow = activity<null, null>("bank", "charge");
  let state = "";
  const charging = implement(slow, (_, { signal }) => {
    state = "charging";
    return new Promise((end) => signal.addEventListener("abort", () => ((state = "aborted"), end(null))));
  });
  const order = workflow("order", { version: 1 }, async (p) => {
    p.defer(() => p.sleep("1h"));
    void p.go((p) => p.call(slow, null));
    await p.recv("stock");
    throw new Failure("no stock");
  });
  cluster.worker({ workflows: [order], activities: [charging], newsAfter: 0 });
  await cluster.client.start(order, null);
  await until(() => state === "charging");
  await cluster.client.send("stock", 0, { wait: "1m" });
  await until(() => state === "aborted");
  await cluster.close();
});
