import { expect, test } from "vitest";
import { fieldOf, keyText } from "../../protocol/definitions.ts";
import { FieldReader } from "../../protocol/field-reader.ts";

const input = {
  noise: ['"}],\\', { tenant: "inner" }, [[], {}]],
  'a"b': 1,
  tenant: 'sh"op, ä',
  usage: { skipped: { tokens: 1 }, tokens: 800.5, none: null },
  rows: [{ id: 1 }, { other: [2], id: "two" }, 3],
  empty: [],
};

function read(text: string, fields: readonly string[], chunkBytes: number) {
  const reader = new FieldReader(fields);
  const bytes = new TextEncoder().encode(text);
  for (let at = 0; at < bytes.length; at += chunkBytes) reader.add(bytes.subarray(at, at + chunkBytes));
  return reader.end();
}

test.for([
  ["tenant"],
  ['a"b', "tenant.length"],
  ["usage.tokens", "usage.none", "usage.missing"],
  ["usage", "missing.field"],
  ["rows.length", "rows.1.id", "empty.length"],
])("a large input has the same fields as a parsed one, however its bytes arrive: %s", (fields) => {
  const keysIn = (value: unknown) => fields.map((field) => keyText(fieldOf(value, field)));
  for (const text of [JSON.stringify(input), JSON.stringify(input, null, 2)])
    for (const chunkBytes of [1, 1000]) expect(keysIn(read(text, fields, chunkBytes))).toEqual(keysIn(input));
});

test("only what leads to the fields must be small", () => {
  const text = JSON.stringify({ scan: "x".repeat(4_200_000), tenant: "a" });
  expect(read(text, ["tenant"], 65_536)).toEqual({ scan: 0, tenant: "a" });
  expect(read(text, ["scan"], 65_536)).toBeUndefined();
});
