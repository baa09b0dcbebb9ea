/**
 * Work that is asked for again after a restore has the keys that it had, and other work has new ones. Two test clusters
 * with one seed stand for a cluster and its restore.
 */
import { expect, test } from "vitest";
import { batch } from "../../../sdk/library/windows.ts";
import { activity, encrypted, implement, object, typed, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { createTestCluster, type TestCluster } from "../../../src/testing/testing.ts";

/** The keys of a step and of an activity for each message. */
async function keysOfMessages(ids: readonly string[], options: { seed: number; namespace?: string }) {
  const cluster = createTestCluster({ ...options, alwaysReplay: true });
  const charge = activity<null, string>("bank", "charge");
  const account = object(
    "account",
    { version: 1 },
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
  const again = await keysOfMessages(["c", "b", "a"], { seed: 1 });
  const elsewhere = await keysOfMessages(["a"], { seed: 1, namespace: "other" });
  expect(again).toMatchObject(first);
  expect(new Set([...Object.values(again), ...Object.values(elsewhere)].flat()).size).toBe(8);
});

test.for([undefined, encrypted(new Uint8Array(32))])(
  "a start and a message keep their keys (codec %#)",
  async (codec) => {
    const keysAfter = async (others: number) => {
      const cluster = createTestCluster();
      const client = cluster.newClient({ ...(codec && { codec }) });
      const keyOf = (p: RunContext) => p.step("charge", (step) => step.idempotencyKey);
      const order = workflow<number, string>("order", { version: 1 }, keyOf);
      const account = object(
        "account",
        { version: 1 },
        { initial: () => 0, handlers: { pay: (o, euros: number) => keyOf(o).then((key) => `${euros} ${key}`) } },
      );
      cluster.worker({ workflows: [order, ...account.workflows], ...(codec && { codec }) });
      // Each start takes one of the seeds that both clusters have in common.
      for (let n = 0; n < others; n++) await client.start(order, 1);
      const runs = [
        await client.start(order, 30, { id: "17" }),
        await client.start(account.of("a").pay, 30, { id: "17" }),
      ];
      const keys = await cluster.complete(Promise.all(runs.map((run) => run.result())));
      await cluster.close();
      return keys;
    };
    expect(await keysAfter(3)).toEqual(await keysAfter(0));
  },
);

test("a retry keeps the keys of a run, and a reset gives it new ones", async () => {
  const cluster = createTestCluster();
  const keys: string[] = [];
  const order = workflow("order", { version: 1 }, async (p) => {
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

test("each run with a reused ID has new keys", async () => {
  const cluster = createTestCluster();
  const cart = workflow("cart", { version: 1 }, (p) => p.step("charge", (step) => step.idempotencyKey));
  cluster.worker({ workflows: [cart] });
  const keys = new Set<string>();
  const reuses = [
    () => undefined,
    () => undefined,
    () => cluster.client.deleteState("cart/ada", { force: true }),
    () => cluster.advance("400 days"),
  ];
  for (const free of [...reuses, ...reuses]) {
    await free();
    keys.add(
      await cluster.complete((await cluster.client.start(cart, null, { id: "ada", ifEnded: "restart" })).result()),
    );
  }
  await cluster.close();
  expect(keys.size).toBe(8);
});

const signals = { pay: typed<string>() };
const receive = async (p: RunContext) => (await p.select({ pay: p.inbox("pay") })).value;
type Send = (id: string) => Promise<unknown>;
type Charge = (p: RunContext) => Promise<unknown>;

function loopOf(body: (p: RunContext, charge: Charge, held: unknown) => Promise<unknown>) {
  return async (cluster: TestCluster, charge: Charge): Promise<Send> => {
    const till = workflow("till", { version: 1, signals }, (p) =>
      p.loop<unknown>(null, (held, p) => body(p, charge, held)),
    );
    cluster.worker({ workflows: [till] });
    const run = await cluster.client.start(till, null, { id: "1" });
    return (requestId) => run.tell("pay", "ten euros", { requestId });
  };
}

test.each([
  ["a loop", loopOf(async (p, charge) => (await receive(p), await charge(p), null))],
  ["a loop that receives in a scope", loopOf(async (p, charge) => (await p.scope(receive), await charge(p), null))],
  [
    "a loop that carries the signal",
    loopOf(async (p, charge, held) => (held ? charge(p).then(() => null) : receive(p))),
  ],
  [
    "a batch",
    (cluster: TestCluster, charge: Charge): Promise<Send> => {
      const flush = workflow<string[], unknown>("flush", { version: 1 }, charge);
      const till = batch("till", flush, { maxSize: 1, maxWait: "1h" });
      cluster.worker({ workflows: [till, flush] });
      return Promise.resolve((requestId) => till.add(cluster.client, "1", "ten euros", { requestId }));
    },
  ],
])("in %s, the keys follow the ID of a signal", async (_, open) => {
  const keysOf = async (ids: readonly string[], alwaysReplay: boolean) => {
    const cluster = createTestCluster({ alwaysReplay });
    const keys: string[] = [];
    // The first attempt fails, so the second one gets its key from a replay.
    const charge: Charge = (p) =>
      p.step("charge", ({ idempotencyKey, attempt }) => {
        keys.push(idempotencyKey);
        if (attempt === 1) throw new Error("the bank is down");
      });
    const send = await open(cluster, charge);
    for (const id of ids) {
      await send(id);
      await cluster.advance("1m");
    }
    await cluster.close();
    expect(keys).toHaveLength(2 * ids.length);
    return [...new Set(keys)];
  };
  const lost = await keysOf(["a", "b"], false);
  expect(await keysOf(["a", "b"], true)).toEqual(lost);
  const others = await keysOf(["a", "c"], true);
  expect(others.map((key) => lost.includes(key))).toEqual([true, false]);
});
