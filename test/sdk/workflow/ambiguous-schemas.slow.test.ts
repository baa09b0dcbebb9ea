/** Every sender gives the input of a schema. If input and output cannot be told apart, code must say which it gives. */
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { accepts, activity, channel, external, implement, object, typed, workflow } from "../../../sdk/sdk.ts";
import type { ObjectContext, StandardSchema } from "../../../sdk/sdk.ts";
import type { DefinitionRef } from "../../../sdk/values/reference.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const cents = z.number().transform((euros) => euros * 100);

function setUp(schema: StandardSchema, isExternal = false) {
  const echo = (input: unknown) => input;
  const pay = workflow(
    "pay",
    { version: 1 },
    accepts(schema, (_, input) => Promise.resolve(input)),
  );
  const add = accepts(schema, (_: ObjectContext<null>, input) => input);
  const account = object("account", { version: 1 }, { initial: () => null, handlers: { add } });
  const charge = activity<unknown, unknown>("bank", "charge", { accepts: schema });
  const quote = activity<unknown, unknown>("bank", "quote", { result: schema });
  const parent = workflow("parent", { version: 1 }, (p, input: unknown) => p.call(pay, input));
  cluster.worker({
    workflows: [pay, parent, ...account.workflows, ...scheduler.workflows],
    activities: [implement(charge, echo), implement(isExternal ? external(quote) : quote, echo)],
    warn: () => undefined,
  });
  return { pay, add: account.of("ada").add, charge, quote, parent };
}

async function call(ref: DefinitionRef<unknown, unknown>, input: unknown): Promise<unknown> {
  return cluster.complete((await cluster.client.start(ref, input)).result());
}

test.for<[string, StandardSchema, unknown, unknown]>([
  ["drops unknown fields", z.object({ name: z.string() }), { name: "eve", isAdmin: true }, { name: "eve" }],
  ["has a default", z.object({ count: z.number().default(1) }), {}, { count: 1 }],
  ["tidies", z.string().trim().toLowerCase(), " Ada ", "ada"],
  ["changes the type", z.string().transform(BigInt), "17", 17n],
  ["renames", z.object({ euros: cents }).transform(({ euros }) => ({ cents: euros })), { euros: 3 }, { cents: 300 }],
])("a schema that %s is applied to what code gives", async ([, schema, input, output]) => {
  for (const ref of Object.values(setUp(schema))) expect(await call(ref, input)).toEqual(output);
});

test("a schema that would convert its output again refuses code without external, and names no value", async () => {
  const { pay, add, charge, parent } = setUp(cents);
  const refusal = { code: "invalid_value", message: expect.stringMatching(/^\D*external\D*$/) as string };
  for (const ref of [pay, add, charge, parent]) await expect(call(ref, 777)).rejects.toMatchObject(refusal);
  for (const ref of [pay, add, charge]) expect(await call(external(ref), 3)).toBe(300);

  const all = schedules(cluster.client);
  await cluster.complete(all.set("rent", pay, 777, { every: "1d" }));
  const id = (await cluster.complete(all.trigger("rent"))) as string;
  await expect(cluster.complete(cluster.client.run(id).result())).rejects.toMatchObject(refusal);
});

test("such a schema for a result pauses the task of a function that is not external", async () => {
  const run = await cluster.client.start(setUp(cents).quote, 3);
  await cluster.advance("1h");
  expect((await cluster.client.getState(run.id)).PausedReason).toMatch(/activity quote.*external/);
});

test("such a schema converts the result of a function that is external", async () => {
  expect(await call(setUp(cents, true).quote, 3)).toBe(300);
});

test("a stored start that has given the output keeps it", async () => {
  setUp(cents);
  await cluster.client.start({ name: "pay", version: "1", givesOutput: true } as DefinitionRef<number, unknown>, 300, {
    id: "1",
  });
  expect(await cluster.complete(cluster.client.run("pay/1").result())).toBe(300);
});

test("callers have the type of the input, and functions that of the output, without an annotated p", () => {
  const schema = z.string().transform(Number);
  const plain = workflow(
    "plain",
    { version: 1 },
    accepts(schema, (p, n) => p.step("double", () => 2 * n)),
  );
  const signals = { go: typed<string>() };
  const waiting = workflow(
    "waiting",
    { version: 1, signals },
    accepts(schema, async (p, n) => (await p.inbox("go")).length + n),
  );
  const task = activity("bank", "parse", { accepts: schema, result: schema });
  implement(task, (n) => n.toFixed(2));
  type Given<Ref> = Ref extends DefinitionRef<infer Input, infer Output> ? [Input, Output] : never;
  expectTypeOf<Given<typeof plain>>().toEqualTypeOf<[string, number]>();
  expectTypeOf<Given<typeof waiting>>().toEqualTypeOf<[string, number]>();
  expectTypeOf<Given<typeof task>>().toEqualTypeOf<[string, number]>();
  expect([plain.accepts, waiting.accepts]).toEqual([schema, schema]);
});

test("a replay gets the output that a signal, a request and a channel had, whatever the schema gives now", async () => {
  let drawn = 0;
  const schema = z.object({ id: z.number().default(() => ++drawn) });
  const [signals, requests] = [{ note: schema }, { ask: { input: schema, output: typed<null>() } }];
  const seen: number[][] = [];
  const main = workflow("main", { version: 1, signals, requests }, async (p) => {
    const asked = await p.request("ask");
    asked.reply(null);
    seen.push([asked.value, await p.inbox("note"), await p.recv(channel("jobs", schema))].map(({ id }) => id));
    for (const pause of ["1s", "1s"]) await p.sleep(pause);
  });
  cluster.worker({ workflows: [main], cached: 0 });
  const { id } = await cluster.client.start(main);
  const run = cluster.client.run(id);
  await cluster.complete(run.ask("ask", {}));
  await run.tell("note", {});
  await cluster.complete(cluster.client.send("jobs", {}, { wait: "1m" }));
  await cluster.complete(run.result());
  expect(seen.length).toBeGreaterThan(1);
  expect([new Set(seen.map(String)), drawn]).toEqual([new Set(["1,2,3"]), 3]);
});
