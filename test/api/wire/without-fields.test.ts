import * as fc from "fast-check";
import { expect, test } from "vitest";
import { withoutFields } from "../../../api/wire/json/fields.ts";

const names = new Set(["a", 'b"']);
const without = (value: unknown) => withoutFields(Buffer.from(JSON.stringify(value)), names).toString();

test("the named fields of an object go, and the text of the others stays", async () => {
  // A node stores no whole number that a double cannot hold exactly.
  const values = fc.jsonValue().filter((value) => !/\d{16}/.test(JSON.stringify(value)));
  const objects = fc.dictionary(fc.constantFrom("a", 'b"', "c", "d,", "}"), values);
  const isRight = (object: Record<string, unknown>) =>
    without(object) === JSON.stringify(Object.fromEntries(Object.entries(object).filter(([key]) => !names.has(key))));
  await fc.assert(fc.property(objects, isRight), { seed: 1, numRuns: 300 });
});

test.each([[null], ["a"], [[{ a: 1 }]]])("%j is no object, and stays", (value) => {
  expect(without(value)).toBe(JSON.stringify(value));
});
