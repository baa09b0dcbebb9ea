/** With `idempotencyKeys: "id"`, work that is asked for again in another cluster has the keys that it had. */
import { expect, test } from "vitest";
import { activity, implement, object, workflow } from "../../../sdk/sdk.js";
import { createTestCluster } from "../../../src/testing/testing.js";

/** The keys of a step and of an activity for each message. */
async function keysOfMessages(ids: readonly string[], options: { seed: number; namespace?: string }) {
  const cluster = createTestCluster({ ...options, alwaysReplay: true });
  const charge = activity<null, string>("bank", "charge");
  const account = object(
    "account",
    { version: 1, idempotencyKeys: "id" },
    {
      initial: () => null,
      handlers: { pay: async (o) => [await o.step("book", (step) => step.idempotencyKey), await o.call(charge, null)] },
    },
  );
  cluster.worker({ workflows: account.workflows, activities: [implement(charge, (_, task) => task.idempotencyKey)] });
  const keys: Record<string, string[]> = {};
  for (const id of ids) {
    const message = await cluster.client.start(account.of("ada").pay, null, { id });
    keys[id] = await cluster.complete(message.result());
  }
  await cluster.close();
  return keys;
}

test("the keys of an object follow the ID of a message, and not its position", async () => {
  const first = await keysOfMessages(["a", "b"], { seed: 1 });
  const again = await keysOfMessages(["c", "b", "a"], { seed: 2 });
  const elsewhere = await keysOfMessages(["a"], { seed: 1, namespace: "other" });
  expect(again).toMatchObject(first);
  expect(new Set([...Object.values(again), ...Object.values(elsewhere)].flat()).size).toBe(8);
});

test("a retry keeps the keys of a run, and a reset gives it new ones", async () => {
  const cluster = createTestCluster();
  const keys: string[] = [];
  const order = workflow("order", { version: 1, idempotencyKeys: "id" }, async (p) => {
    const charge = (key: string) => (keys.push(key) === 1 ? Promise.reject(new Error("down")) : Promise.resolve());
    await p.step("charge", (step) => charge(step.idempotencyKey), { retry: { attempts: 1 } });
  });
  cluster.worker({ workflows: [order], warn: () => undefined });
  const run = await cluster.client.start(order, null, { id: "1" });
  for (const repair of [() => run.retry(), () => run.reset("charge")]) {
    await cluster.untilQuiescent();
    await repair();
  }
  await cluster.complete(run.result());
  await cluster.close();
  expect(keys.map((key) => key === keys[0])).toEqual([true, true, false]);
});

test("a restart does not get the keys of the run that it replaces", async () => {
  const cluster = createTestCluster();
  const warnings: string[] = [];
  const cart = workflow("cart", { version: 1, idempotencyKeys: "id" }, (p) =>
    p.step("charge", (step) => step.idempotencyKey),
  );
  cluster.worker({ workflows: [cart], warn: (text) => void warnings.push(text) });
  const keys = new Set<string>();
  for (const options of [{}, { ifEnded: "restart" }, { ifEnded: "restart" }] as const) {
    const run = await cluster.client.start(cart, null, { id: "ada", ...options });
    keys.add(await cluster.complete(run.result()));
  }
  await cluster.close();
  expect(keys.size).toBe(3);
  expect(warnings).toEqual([expect.stringContaining("run cart/ada gets random idempotency keys")]);
});
