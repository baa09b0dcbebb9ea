/** `Backlog` of `/queues` is above zero exactly while a worker is needed. With a real node: integrations/services/keda.test.ts. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { schedules, scheduler } from "../../../sdk/schedules.ts";
import { activity, implement, workflow, type Implementation, type Runnable } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

let cluster: ReturnType<typeof createTestCluster>;
beforeEach(() => void (cluster = createTestCluster({ namespace: "shop" })));
afterEach(() => cluster.close());

const backlog = async (types?: string[]) => (await cluster.client.listQueues(types && { types })).Backlog;

/** Starts a worker for the work that is due, and scales to zero again. */
async function serve(workflows: readonly Runnable[], activities: readonly Implementation[] = []): Promise<void> {
  const running = cluster.worker({ workflows, activities });
  await cluster.advance("5s");
  await cluster.complete(running.stop());
}

test("a run counts before its first worker, after its timer, and after a signal", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    await p.sleep("1h");
    await p.select({ paid: p.recv("paid") });
  });
  expect(await backlog()).toBe(0);
  await cluster.client.start(order);
  expect(await backlog()).toBe(1);
  for (const wake of [() => cluster.advance("1h"), () => cluster.client.closeChannel("paid", null)]) {
    await serve([order]);
    expect(await backlog()).toBe(0);
    await wake();
    expect(await backlog()).toBe(1);
  }
  await serve([order]);
  expect(await backlog()).toBe(0);
});

test("a task counts for its queue, and then its result for the caller", async () => {
  const send = activity<null, string>("mail", "send");
  const order = workflow("order", { version: 1 }, (p) => p.call(send, null));
  const both = async () => ({ order: await backlog(["order"]), mail: await backlog(["mail"]) });
  await cluster.client.start(order);
  await serve([order]);
  expect(await both()).toEqual({ order: 0, mail: 1 });
  await serve([], [implement(send, () => "sent")]);
  expect(await both()).toEqual({ order: 1, mail: 0 });
});

test("a run behind a concurrency limit counts when a place is free", async () => {
  const report = workflow("report", { version: 1, concurrency: 2 }, (p) => p.sleep("1h"));
  await serve([report]);
  for (const id of ["1", "2", "3", "4", "5"]) await cluster.client.start(report, null, { id });
  expect(await backlog()).toBe(2);
  await serve([report]);
  expect(await backlog()).toBe(0);
  await cluster.client.run(report, "1").terminate();
  expect(await backlog()).toBe(1);
  await cluster.client.setLimit("report", { concurrency: 10 });
  expect(await backlog()).toBe(3);
});

test("a run behind a rate counts when its time has come", async () => {
  const report = workflow("report", { version: 1, rate: "1/h" }, (p) => p.step("print", () => "printed"));
  await serve([report]);
  for (const id of ["1", "2"]) await cluster.client.start(report, null, { id });
  await serve([report]);
  expect(await backlog()).toBe(0);
  await cluster.advance("1h");
  expect(await backlog()).toBe(1);
});

test("runs count while only a worker can compute the key of their limit", async () => {
  const concurrency = { key: (tenant: string) => tenant, limit: 1 };
  const report = workflow<string>("report", { version: 1, concurrency }, (p) => p.sleep("1h"));
  await serve([report]);
  for (const id of ["1", "2", "3"]) await cluster.client.start("report", "ada", { id });
  expect(await backlog()).toBe(3);
  await serve([report]);
  expect(await backlog()).toBe(0);
});

test("a schedule counts when it is due", async () => {
  const report = workflow("report", { version: 1 }, (p) => p.step("print", () => "printed"));
  await schedules(cluster.client).set("hourly", report, null, { every: "1h", wait: false });
  await serve([report, ...scheduler.workflows]);
  expect(await backlog()).toBe(0);
  await cluster.advance("1h");
  expect(await backlog(["slct.schedule", "slct.schedule.message"])).toBeGreaterThan(0);
});

test.each([
  [{ types: ["order/"] }, '"order/" is not the name of a workflow or a queue'],
  [{ types: ["shop:order"] }, "prefix=shop:&types=order,mail"],
  [{ types: ["order"], prefix: "or" }, "prefix can only be a namespace"],
  [{ types: Array.from({ length: 101 }, (_, n) => `t${n}`) }, "at most 100 names"],
])("wrong types are refused, because they would always give 0 (%#)", async (options, message) => {
  await expect(cluster.client.listQueues(options)).rejects.toThrow(message);
});
