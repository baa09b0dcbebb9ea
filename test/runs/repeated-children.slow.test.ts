/** A retry continues the children that the failure of a sibling has cancelled. */
import { beforeEach, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
const id = "main/1";
let keys: Record<string, string[]> = {};
/** What the next order does to compensate. */
let refund: "at once" | "late" | "fails" | "none";
beforeEach(() => void ([keys, refund] = [{}, "at once"]));

const charge = (p: RunContext, name: string) =>
  p.step("charge", ({ idempotencyKey }) => {
    (keys[name] ??= []).push(idempotencyKey);
    return refund;
  });
const decline = (p: RunContext) => p.step("bank", () => Promise.reject(new Failure("declined")));
const fail: Code = (p) => p.sleep("1s").then(() => p.step("ship", shipLate, { retry: { attempts: 2, first: "1s" } }));
const shipLate = () => Promise.reject(new Error("no truck"));

const ordering: Code = async (p) => {
  const how = await charge(p, "order");
  if (how !== "none") p.defer(() => (how === "fails" ? decline(p) : p.step("refund", () => null)));
  if (how === "late") p.defer(() => p.sleep("1h"));
  await p.sleep("1 day");
};
const order = workflow("order", { version: 1 }, ordering);
const brief = workflow("brief", { version: 1, keep: "result" }, ordering);
const scoped = workflow("scoped", { version: 1 }, async (p) => {
  await charge(p, "scoped");
  await p.scope((p) => p.call(order, null));
});
const inMap =
  (call: Code): Code =>
  (p) =>
    p.map([call, fail], (item, p) => item(p));

async function begin(code = inMap((p) => p.call(order, null))): Promise<void> {
  const main = workflow("main", { version: 1 }, code);
  quietWorker({ workflows: [main, order, brief, scoped] });
  await cluster.client.start(main, null, { id: "1" });
  await expect(cluster.complete(cluster.client.run(id).result())).rejects.toThrow("no truck");
}

async function retry(): Promise<void> {
  await cluster.client.run(id).retry();
  await cluster.advance("1m");
}

/** For each charge, the first one with its key. */
const charges = (name = "order") => keys[name]?.map((key, _, all) => all.indexOf(key));
const previewed = async () => (await cluster.client.previewRetry(id)).Again.filter(({ Kind }) => Kind === "call");

test.for<[string, Code]>([
  ["in a map", inMap((p) => p.call(order, null))],
  ["in a scope", (p) => p.scope((p) => Promise.all([p.call(order, null), fail(p)]))],
  ["in a loop", (p) => p.loop(0, (_, p) => inMap((p) => p.call(order, null))(p).then(() => 0))],
  ["with an ID", inMap((p) => p.call(order, null, { id: "7" }))],
  ["without a timeline", inMap((p) => p.call(brief, null))],
])("a child %s charges again only if it has compensated, and then with a new key", async ([, code]) => {
  await begin(code);
  for (const [next, Keys] of [
    ["at once", "new"],
    ["none", "new"],
    ["none", "same"],
  ] as const) {
    refund = next;
    expect(await previewed()).toMatchObject([{ ID: id, Status: "cancelled", Keys }]);
    await retry();
  }
  expect(charges()).toEqual([0, 1, 2]);
});

test("a run further down starts over, and its caller continues", async () => {
  await begin(inMap((p) => p.call(scoped, null)));
  refund = "none";
  await retry();
  await retry();
  expect(charges()).toEqual([0, 1]);
  expect(charges("scoped")).toEqual([0]);
});

test("a retried run waits for the compensation of its child", async () => {
  refund = "late";
  await begin();
  expect((await cluster.client.previewRetry(id)).Warnings).toEqual([expect.stringContaining("has not ended")]);
  await retry();
  expect(charges()).toEqual([0]);
  await cluster.advance("1h");
  expect(charges()).toEqual([0, 1]);
});

test("a retry is refused while the child owes its compensation", async () => {
  refund = "fails";
  await begin();
  await expect(retry()).rejects.toThrow("whose compensation has failed");
  const [owing] = (await cluster.client.listRuns({ status: "owed" })).Runs;
  await cluster.client.run(String(owing?.ID)).settle("bank", { value: null });
  await retry();
  expect(charges()).toEqual([0, 1]);
});

test("children that the failure has not cancelled do not count", async () => {
  refund = "late";
  await begin(async (p) => {
    p.spawn(order, null);
    await p.scope((p) => Promise.race([p.call(order, null), p.sleep("1s")]));
    await fail(p);
  });
  expect(await previewed()).toEqual([]);
});

test("a reset is refused if a failed compensation is below a completed child with an ID from the code", async () => {
  refund = "fails";
  const shop = workflow("shop", { version: 1 }, (p) => p.call(order, null, { timeout: "1m" }).catch(() => null));
  const main = workflow("main", { version: 1 }, async (p) => {
    await p.call(shop, null, { id: p.uuid() });
    await p.sleep("30 days");
  });
  quietWorker({ workflows: [main, shop, order] });
  const run = await cluster.client.start(main, null, { id: crypto.randomUUID() });
  await cluster.advance("5m");
  await expect(run.reset("start", { force: true })).rejects.toThrow("whose compensation has failed");
  await cluster.advance("5m");
  expect(charges()).toEqual([0]);
});
