/** A schema that changes a value and keeps its type gets a warning when code gives that value. Other schemas get none. */
import { expect, test } from "vitest";
import { z } from "zod";
import { accepts, activity, external, implement, object, workflow } from "../../../sdk/sdk.js";
import type { ObjectContext, RunContext, StandardSchema } from "../../../sdk/sdk.js";
import type { DefinitionRef } from "../../../sdk/values/reference.js";
import { cluster, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

const cents = z.number().transform((euros) => euros * 100);
const date = z.string().transform((text) => new Date(text));

function setUp(schema: StandardSchema) {
  const warnings: string[] = [];
  const pay = workflow(
    "pay",
    { version: 1 },
    accepts(schema, (_: RunContext, input) => Promise.resolve(input)),
  );
  const add = accepts(schema, (_: ObjectContext<null>, input) => input);
  const account = object("account", { version: 1 }, { initial: () => null, handlers: { add } });
  const charge = activity<unknown, unknown>("bank", "charge", { accepts: schema });
  const quote = activity<unknown, unknown>("bank", "quote", { result: schema });
  cluster.worker({
    workflows: [pay, ...account.workflows],
    activities: [charge, quote].map((one) => implement(one, (input) => input)),
    warn: (text) => void warnings.push(text),
  });
  return { warnings, pay, add: account.of("ada").add, charge, quote };
}

async function call(ref: DefinitionRef<unknown, unknown>, input: unknown): Promise<unknown> {
  return cluster.complete((await cluster.client.start(ref, input)).result());
}

test.for([
  ["pay", "pay"],
  ["add", "account.add"],
  ["charge", "activity charge"],
  ["quote", "activity quote"],
] as const)("%s keeps its value, and gets one warning without that value", async ([which, name]) => {
  const { warnings, [which]: ref } = setUp(cents);
  expect([await call(ref, 777), await call(ref, 888)]).toEqual([777, 888]);
  expect(warnings).toEqual([expect.stringContaining(`the schema of ${name} changes a value and keeps its type`)]);
  expect(warnings[0]).not.toMatch(/\b777\b/);
});

test("an input from outside gets no warning", async () => {
  const { warnings, pay, add, charge } = setUp(cents);
  for (const ref of [pay, add, charge]) expect(await call(external(ref), 3)).toBe(300);
  expect(warnings).toEqual([]);
});

test("the warning says which value goes with external", async () => {
  const { warnings, pay } = setUp(cents);
  await call(pay, 300);
  expect(warnings).toEqual([expect.stringContaining("external(…) and pass the unconverted one (euros)")]);
});

test.for([false, true])("the warning costs no call of the schema, asynchronous: %s", async (isAsync) => {
  const seen: unknown[] = [];
  const validate = (value: unknown) => {
    seen.push(value);
    const result = { value: Number(value) * 100 };
    return isAsync ? Promise.resolve(result) : result;
  };
  const { warnings, pay, add, charge, quote } = setUp({ "~standard": { version: 1, vendor: "test", validate } });
  for (const ref of [pay, add, charge]) await call(ref, 3);
  expect(seen.splice(0)).toEqual([3, 3, 3]);
  // The second call decides which value the caller gets.
  await call(quote, 3);
  expect(seen).toEqual([3, 300]);
  expect(warnings).toHaveLength(4);
});

let count = 0;
const withId = <T extends object>(fields: T) => ({ ...fields, id: ++count });

test.for<[string, number, StandardSchema, unknown]>([
  ["a limit that refuses the output", 1, z.number().max(100).pipe(cents), 3],
  ["a field in a list", 1, z.array(z.object({ price: cents })), [{ price: 0 }, { price: 3 }]],
  ["a field next to a date", 1, z.object({ price: cents, at: date }), { price: 3, at: new Date(0) }],
  ["a field next to a new ID", 1, z.object({ price: cents }).transform(withId), { price: 3, id: 0 }],
  ["an asynchronous schema", 1, z.number().transform((euros) => Promise.resolve(euros * 100)), 3],
  ["a string that is not in lower case", 1, z.string().toLowerCase(), "ADA"],
  ["a trimmed string", 0, z.string().trim().toLowerCase(), "ada"],
  ["a rounded number", 0, z.number().transform(Math.round), 2],
  ["an unknown field", 0, z.object({ n: z.number() }), { n: 1, more: 2 }],
  ["a default", 0, z.object({ n: z.number().default(1) }), {}],
  ["another type", 0, z.object({ at: date }), { at: new Date(0) }],
  ["another name", 0, z.object({ euros: z.number() }).transform(({ euros }) => ({ cents: euros * 100 })), { cents: 3 }],
  ["a default ID", 0, z.object({ id: z.number().default(() => ++count) }), { id: 0 }],
  ["a sorted set", 0, z.array(z.number()).transform((all) => [...new Set(all)].sort()), [1, 3]],
])("the warnings for %s are %i", async ([, expected, schema, input]) => {
  const { warnings, pay } = setUp(schema);
  expect(await call(pay, input)).toEqual(input);
  expect(warnings).toHaveLength(expected);
});
