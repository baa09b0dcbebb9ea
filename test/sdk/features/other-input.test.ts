/** A second start with another input has no effect, so it gets a warning. A repeated start gets none. */
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { accessOf } from "../../../sdk/client/access.js";
import { encrypted } from "../../../sdk/client.js";
import { scheduler, schedules } from "../../../sdk/schedules.js";
import {
  accepts,
  activity,
  external,
  implement,
  object,
  workflow,
  type ObjectContext,
  type RunContext,
} from "../../../sdk/sdk.js";
import { cluster, useTestCluster } from "../cluster-fixture.js";

useTestCluster({ largeValues: true });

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
const warning = expect.stringContaining("order/1 exists with another input") as unknown;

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
  for (let n = 0; n < 20; n++) p.spawn(echo, input, { id: `${n}` });
  return p.sleep("1s");
});

function setUp(isEncoded = false) {
  const warnings: string[] = [];
  const warn = (text: string) => void warnings.push(text);
  const options = isEncoded ? { codec: encrypted(new Uint8Array(32), { covers: "all" }) } : {};
  cluster.worker({
    workflows: [order, pay, shop, echo, brief, fan, ...account.workflows],
    activities: [implement(charge, () => null)],
    warn,
    ...options,
  });
  return { warnings, client: cluster.newClient({ onWarning: warn, ...options }) };
}

describe.for([
  { by: "a client", isEncoded: false },
  { by: "a client", isEncoded: true },
  { by: "a parent", isEncoded: false },
  { by: "a parent", isEncoded: true },
])("a second start by $by, encoded: $isEncoded", ({ by, isEncoded }) => {
  test.for(["1s", "2h"])("gets a warning only for another input, after %s", async (time) => {
    const { client, warnings } = setUp(isEncoded);
    const start = async (input: Order) => {
      await (by === "a client" ? client.start(order, input, { id: "1" }) : client.start(shop, input));
      await cluster.advance(time);
    };
    await start({ apples: 1, pears: 2 });
    await start({ pears: 2, apples: 1 });
    expect(warnings).toEqual([]);
    await start({ apples: 5 });
    // A worker decodes the other input beside its run, and that takes real time.
    await vi.waitFor(() => expect(warnings).toEqual([warning]), 10_000);
  });
});

test("an input that a schema has transformed is not another one", async () => {
  const { client, warnings } = setUp();
  await client.start(external(pay), 3, { id: "1" });
  await cluster.advance("1s");
  await client.start(external(pay), 3, { id: "1" });
  await client.start("pay", 3, { id: "1" });
  await client.start(pay, 300, { id: "1" });
  expect(warnings).toEqual([]);
  await client.start("pay", 4, { id: "1" });
  expect(warnings).toEqual([expect.stringContaining("pay/1 exists with another input")]);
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
    const { client, warnings } = setUp(isEncoded);
    const start = (n: number) => client.start(ref as typeof echo, inputOf(n), { id: "1" });
    for (const time of ["1s", "2h", "1s"]) {
      await start(1);
      await cluster.advance(time);
    }
    expect(warnings).toEqual([]);
    await start(2);
    expect(warnings).toEqual([expect.stringContaining("exists with another input")]);
  });

  test("startAndTell warns once for a workflow, and not without an input", async () => {
    const { client, warnings } = setUp(isEncoded);
    const tell = async (id: string, ...inputs: unknown[]) => {
      for (const input of inputs) await client.startAndTell("echo", input, "item", 1, { id });
    };
    await tell("1", "ada", "ada", null);
    expect(warnings).toEqual([]);
    await tell("1", "bob");
    await tell("2", "ada", "bob");
    expect(warnings).toEqual([expect.stringContaining("a run of echo exists with another input")]);
  });
});

test("the option request warns if the run was started without it", async () => {
  const { client, warnings } = setUp();
  await client.start(order, { apples: 1 }, { id: "1" });
  await client.start(order, { apples: 2 }, { id: "1", request: 2 });
  expect(warnings).toEqual([warning]);
});

test("a schedule warns if the ID of its run is taken with another input", async () => {
  const { client, warnings } = setUp();
  cluster.worker({ workflows: [...scheduler.workflows], warn: (text) => void warnings.push(text) });
  const all = schedules(client);
  await cluster.complete(all.set("night", echo, 1, { every: "1d" }));
  const { next } = (await client.run("slct.schedule/night").vars()) as { next: string };
  await client.start(echo, 2, { id: `night-${next}` });
  await cluster.advance("25h");
  expect(warnings).toEqual([expect.stringContaining(`echo/night-${next} exists with another input`)]);
});

test("each child that loses its input gets a warning", async () => {
  const { client, warnings } = setUp();
  for (const input of [1, 1, 2]) {
    await client.start(fan, input);
    await cluster.advance("2s");
  }
  expect(warnings).toHaveLength(20);
});

test("a client still warns after a thousand warnings", async () => {
  const { client, warnings } = setUp();
  for (let n = 0; n < 1000; n++) accessOf(client)?.warn(`${n}`);
  for (const apples of [1, 2]) await client.start(order, { apples }, { id: "1" });
  expect(warnings.at(-1)).toEqual(warning);
});
