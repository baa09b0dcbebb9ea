/** A second start with another input is refused. A repeated start finds its run. */
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { encrypted } from "../../../sdk/client.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import {
  accepts,
  activity,
  external,
  implement,
  object,
  workflow,
  type ObjectContext,
  type RunContext,
} from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ largeValues: true, namespace: undefined });

type Order = Readonly<Record<string, number>>;

const order = workflow("order", { version: 1 }, (p, input: Order) => p.sleep("1h").then(() => input));
const cents = z.number().transform((euros) => euros * 100);
const pay = workflow(
  "pay",
  { version: 1 },
  accepts(cents, (_: RunContext, amount) => Promise.resolve(amount)),
);
const shop = workflow(
  "shop",
  { version: 1 },
  async (p, input: Order) => void (await p.call(order, input, { id: "1" })),
);
const refusal = { code: "exists", message: expect.stringContaining("another input") as unknown };

const echo = workflow("echo", { version: 1 }, (p, input: unknown) => p.sleep("1h").then(() => typeof input));
const brief = workflow("brief", { version: 1, keep: "result" }, (_, n: unknown) => Promise.resolve(n !== null));
const charge = activity<unknown, null>("bank", "charge", { keep: "result" });
const account = object(
  "account",
  { version: 1 },
  {
    initial: () => 0,
    handlers: { add: (o: ObjectContext<number>, input: unknown) => (o.state += input === null ? 0 : 1) },
  },
);
const fan = workflow("fan", { version: 1 }, (p, input: number) => {
  const refused = [];
  for (let n = input; n < 20; n++) {
    try {
      p.spawn(echo, n % 2 === 0 ? input : null, { id: `${n}` });
    } catch (error) {
      refused.push(`${n} ${(error as { code: string }).code}`);
    }
  }
  return Promise.resolve(refused);
});

function setUp(isEncoded = false) {
  const options = isEncoded ? { codec: encrypted(new Uint8Array(32), { covers: "all" }) } : {};
  cluster.worker({
    workflows: [order, pay, shop, echo, brief, fan, ...account.workflows],
    activities: [implement(charge, () => null)],
    warn: () => undefined,
    ...options,
  });
  return { client: cluster.newClient(options) };
}

describe.for([
  { by: "a client", isEncoded: false },
  { by: "a client", isEncoded: true },
  { by: "a parent", isEncoded: false },
  { by: "a parent", isEncoded: true },
])("a second start by $by, encoded: $isEncoded", ({ by, isEncoded }) => {
  test.for(["1s", "2h"])("is refused only for another input, after %s", async (time) => {
    const { client } = setUp(isEncoded);
    const start = async (input: Order) => {
      const run = await (by === "a client" ? client.start(order, input, { id: "1" }) : client.start(shop, input));
      await cluster.advance(time);
      return (await run.get()).Problem;
    };
    await start({ apples: 1, pears: 2 });
    expect(await start({ pears: 2, apples: 1 })).toBeUndefined();
    if (by === "a client") await expect(start({ apples: 5 })).rejects.toMatchObject(refusal);
    else expect(await start({ apples: 5 })).toMatchObject({ Code: "bug" });
  });
});

test("an input that a schema has transformed is not another one", async () => {
  const { client } = setUp();
  await client.start(external(pay), 3, { id: "1" });
  await cluster.advance("1s");
  await client.start(external(pay), 3, { id: "1" });
  await client.start("pay", 3, { id: "1" });
  await expect(client.start("pay", 4, { id: "1" })).rejects.toMatchObject(refusal);
});

const small = (n: number) => n;
const large = (n: number) => `${n}`.repeat(300_000);

describe.for([false, true])("encoded: %s", (isEncoded) => {
  test.for([
    { what: "a name", ref: "echo", inputOf: small },
    { what: "bytes", ref: echo, inputOf: (n: number) => new Uint8Array([n]) },
    { what: "a spilled input", ref: echo, inputOf: (n: number) => `${n}`.repeat(100_000) },
    { what: "a large input", ref: echo, inputOf: large },
    { what: "a run that keeps only its result", ref: brief, inputOf: small },
    { what: "a large input that is not kept", ref: brief, inputOf: large },
    { what: "an activity", ref: charge, inputOf: small },
    { what: "a message", ref: account.of("ada").add, inputOf: small },
    { what: "a message without a value", ref: account.of("ada").add, inputOf: (n: number) => (n > 1 ? n : undefined) },
    { what: "a large message", ref: account.of("ada").add, inputOf: large },
  ])("a second start is compared for $what", async ({ ref, inputOf }) => {
    const { client } = setUp(isEncoded);
    const start = (n: number) => client.start(ref as typeof echo, inputOf(n), { id: "1" });
    for (const time of ["1s", "2h", "1s"]) {
      await start(1);
      await cluster.advance(time);
    }
    await expect(start(2)).rejects.toMatchObject(refusal);
  });

  test.for([small, large])("startAndTell with another input sends no signal", async (inputOf) => {
    const { client } = setUp(isEncoded);
    const tell = (input: unknown, options = {}) =>
      client.startAndTell("echo", input, "item", 1, { id: "1", ...options });
    for (const input of [inputOf(1), inputOf(1), null]) await tell(input);
    await expect(tell(inputOf(2))).rejects.toMatchObject(refusal);
    await cluster.advance("2h");
    expect((await client.run("echo/1").get()).Unread).toEqual({ item: 3 });
    for (const n of [2, 3]) await tell(inputOf(n), { ifEnded: "restart", request: "the same" });
  });
});

test("over HTTP, a start and a start with a signal are refused", async () => {
  const { client } = setUp();
  await client.start(order, { apples: 1 }, { id: "1" });
  const send = (method: string, path: string, body: object) =>
    cluster.fetch(`http://memory/run/order%2F1${path}`, {
      method,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  const other = { Input: { apples: 2 } };
  const responses = [await send("PUT", "", other), await send("POST", "/tell", { Inbox: "a", Start: other })];
  expect(responses.map(({ status }) => status)).toEqual([409, 409]);
});

test("with the option request, only that counts, unless the run was started without it", async () => {
  const { client } = setUp();
  for (const apples of [1, 2]) await client.start(order, { apples }, { id: "1", request: "a" });
  await client.start(order, { apples: 1 }, { id: "2" });
  await expect(client.start(order, { apples: 2 }, { id: "2", request: 2 })).rejects.toMatchObject(refusal);
});

test("a schedule skips a run whose ID is taken with another input, and continues", async () => {
  const { client } = setUp();
  cluster.worker({ workflows: [...scheduler.workflows], warn: () => undefined });
  await cluster.complete(schedules(client).set("night", echo, 1, { every: "1d" }));
  const schedule = client.run("slct.schedule/night");
  const { next } = (await schedule.vars()) as { next: string };
  await client.start(echo, 2, { id: `night-${next}` });
  await cluster.advance("49h");
  expect(await schedule.vars()).toMatchObject({ skippedRuns: 1, last: expect.not.stringContaining(next) as unknown });
});

test("a parent can catch the refusal of each child, and starts the others", async () => {
  const { client } = setUp();
  expect(await (await client.start(fan, 16)).result()).toEqual([]);
  expect(await (await client.start(fan, 14)).result()).toEqual(["16 exists", "18 exists"]);
  expect((await client.listRuns({ type: "echo" })).Runs).toHaveLength(6);
});
