/**
 * Handlers with a schema: callers in code are checked by the worker, requests by `ingress`.
 */
import { expect, test } from "vitest";
import type { StoredData } from "../../../runs/format/run.ts";
import type { DefinitionRef } from "../../../sdk/values/reference.ts";
import {
  accepts,
  activity,
  implement,
  ingress,
  object,
  workflow,
  service,
  type ObjectContext,
  type RunContext,
  type StandardSchema,
} from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

function schema<T>(read: (value: unknown) => T | undefined, path: readonly string[] = []): StandardSchema<unknown, T> {
  const issues = [{ message: "not positive", path }];
  const validate = (given: unknown) => {
    const value = read(given);
    return value === undefined ? { issues } : { value };
  };
  return { "~standard": { version: 1, vendor: "test", validate } };
}

let least = 0;
const positive = schema((value) => (typeof value === "number" && value > least ? value : undefined));
/** Does not take the numbers that it makes. */
const fromText = schema(
  (value) => {
    const { n } = value as { readonly n: unknown };
    return typeof n === "string" && Number(n) > 0 ? { n: Number(n) } : undefined;
  },
  ["n"],
);

const shop = service(
  "shop",
  { version: 1 },
  {
    take: accepts(positive, async (p: RunContext, n) => (await p.sleep("1h"), n)),
    read: accepts(fromText, (_: RunContext, { n }) => n),
  },
);
const account = object(
  "account",
  { version: 1 },
  {
    initial: () => 10,
    handlers: {
      take: accepts(positive, async (o: ObjectContext<number>, n) => (await o.sleep("1h"), (o.state -= n))),
      read: accepts(fromText, (o: ObjectContext<number>, { n }) => o.state + n),
    },
  },
);
const alone = workflow(
  "alone",
  { version: 1 },
  accepts(positive, (_: RunContext, n) => Promise.resolve(n)),
);
const pay = activity<number, number>("bank", "pay", { accepts: positive });
const caller = workflow("caller", { version: 1 }, (p, [which, n]: [string, number]) => {
  const refs = { service: shop.handlers.take, object: account.of("a").take, workflow: alone, activity: pay };
  const ref = refs[which as keyof typeof refs];
  return n > 0 ? p.call(ref, n) : p.spawn(ref, n).result;
});

useTestCluster({ alwaysReplay: true });
const begin = () =>
  cluster.worker({
    workflows: [...shop.workflows, ...account.workflows, alone, caller],
    activities: [implement(pay, (n) => n)],
  });
const call = async <Input>(ref: DefinitionRef<Input, unknown>, input: Input) =>
  cluster.complete((await cluster.client.start(ref, input)).result());

test("W21 a wrong input fails its run, whoever calls", async () => {
  begin();
  const refused = { name: "Failure", code: "invalid_value", message: "the input: not positive" };
  for (const ref of [shop.handlers.take, account.of("a").take, alone]) {
    await expect(call(ref, -5)).rejects.toMatchObject(refused);
  }
  for (const which of ["service", "object", "workflow", "activity"]) {
    await expect(call(caller, [which, -5])).rejects.toMatchObject(refused);
    await expect(call(caller, [which, 5])).resolves.toBe(5);
  }
  await expect(call(shop.handlers.read, { n: -5 })).rejects.toMatchObject({ message: "the input at n: not positive" });
});

test("a schema that takes text takes it from code and from requests", async () => {
  begin();
  const handler = ingress({ services: [shop], objects: [account], client: cluster.client, clock: cluster.time });
  for (const [ref, path, result] of [
    [shop.handlers.read, "/shop/read", 5],
    [account.of("b").read, "/account/b/read", 15],
  ] as const) {
    expect(await call(ref, { n: "5" })).toBe(result);
    const request = new Request(`http://app${path}`, { method: "POST", body: '{"n":"5"}' });
    expect(await (await cluster.complete(handler(request))).json()).toBe(result);
  }
});

test("what runs, and what was started without `raw`, is not checked again", async () => {
  begin();
  const started = [
    await cluster.client.start(shop.handlers.take, 5),
    await cluster.client.start(account.of("c").take, 5),
  ];
  await cluster.untilQuiescent();
  least = 6;
  try {
    for (const one of started) expect(await cluster.complete(one.result())).toBe(5);
    const seed = "0".repeat(32);
    const data = {
      slct: 10,
      process: ["alone"],
      version: "1",
      seed,
      input: 5,
      turn: 0,
      journal: [],
    } satisfies StoredData;
    await cluster.client.putState("alone/old", { Data: data, Selects: [{ ID: "start", Cases: [{ Op: 4 }] }] });
    expect(await cluster.complete(cluster.client.run("alone/old").result())).toBe(5);
  } finally {
    least = 0;
  }
});
