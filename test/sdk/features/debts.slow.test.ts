/** A run that owes a compensation stays until the debt is settled. test/select/transcripts/debt.txt has the rules of the engine. */
import { beforeEach, expect, test } from "vitest";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

let isDown = true;
beforeEach(() => {
  isDown = true;
});

/** Its refund fails. With the input `true`, a second compensation then sleeps. */
async function ordering(p: RunContext, lingers: boolean) {
  if (lingers) p.defer(() => p.sleep("1h"));
  p.defer(() => p.step("refund", () => (isDown ? Promise.reject(new Failure("the bank is down")) : null)));
  await p.step("charge", () => null);
  throw new Failure("no stock");
}
const order = workflow("order", { version: 1 }, ordering);
const sixteen = Object.fromEntries(Array.from({ length: 16 }, (_, n) => [`label${n}`, "x"]));
const refusal = { code: "owed", message: expect.stringMatching(/order\/1 owes .* Retry or settle/) as unknown };

async function idsOf(status: "owed" | "terminated" | "cancelled"): Promise<string[]> {
  return (await cluster.client.listRuns({ status })).Runs.map(({ ID }) => ID);
}

test.for([
  { kind: "a plain run", options: {} },
  { kind: "a run with 16 labels", options: { labels: sixteen } },
  { kind: "a run with its own label slct", options: { labels: { slct: "mine" } } },
  { kind: "a run that keeps only its result", keep: "result" as const },
  { kind: "a run with a codec", codec: encrypted(new Uint8Array(16)) },
])("$kind stays while it owes, and for the retention time after that", async ({ options, keep, codec }) => {
  const definition = keep ? workflow("order", { version: 1, keep }, ordering) : order;
  const client = cluster.newClient({ ...(codec && { codec }) });
  quietWorker({ workflows: [definition], ...(codec && { codec }) });
  await client.start(definition, false, { id: "1", ...options });
  await cluster.advance("30 days");
  await expect(client.start(definition, false, { id: "1", ifEnded: "restart" })).rejects.toMatchObject(refusal);
  expect(await idsOf("owed")).toEqual(["order/1"]);

  isDown = false;
  await client.run("order/1").retry();
  await cluster.advance("6 days");
  expect([await idsOf("owed"), await client.hasState("order/1")]).toEqual([[], true]);
  await cluster.advance("2 days");
  expect(await client.hasState("order/1")).toBe(false);
});

test("a client cannot restart it, but can delete it", async () => {
  quietWorker({ workflows: [order] });
  const { client } = cluster;
  const ref = { name: "order", version: "1" };
  const options = { id: "1", ifEnded: "restart" } as const;
  await client.start(ref, false, options);
  await cluster.untilQuiescent();
  await expect(client.start(ref, false, options)).rejects.toMatchObject(refusal);
  await cluster.advance("1m");
  await expect(client.startAndTell(ref, false, "item", 1, options)).rejects.toMatchObject(refusal);
  await cluster.advance("30 days");
  expect(await idsOf("owed")).toEqual(["order/1"]);
  await client.deleteState("order/1", { force: true });
  expect(await client.start(ref, false, options)).toMatchObject({ created: true });
});

test.for([
  { kind: "a run with 16 labels", options: { labels: sixteen } },
  { kind: "a run with a codec that the caller lacks", codec: encrypted(new Uint8Array(16)) },
])("the termination of $kind keeps the debt, and the filters find the run", async ({ options, codec }) => {
  const client = cluster.newClient({ ...(codec && { codec }) });
  quietWorker({ workflows: [order], ...(codec && { codec }) });
  await client.start(order, true, { id: "1", ...options });
  await cluster.advance("1m");
  expect(await idsOf("owed")).toEqual([]);
  await cluster.client.run("order/1").terminate();
  await cluster.advance("30 days");
  const lists = [await idsOf("owed"), await idsOf("terminated"), await idsOf("cancelled")];
  expect(lists).toEqual([["order/1"], ["order/1"], []]);
  const { Counts } = await cluster.client.listRuns({ counts: true });
  expect(Counts).toMatchObject({ owed: 1, terminated: 1, cancelled: 0, completed: 0 });
});
