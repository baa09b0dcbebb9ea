import { expect, test } from "vitest";
import type { Json } from "../../protocol/http/responses.ts";
import { canonical } from "../../runs/format/values/input-hash.ts";

test.each<[string, unknown, string]>([
  ["sorts fields at each depth", { b: [{ d: 1, c: 2 }], a: null }, '{"a":null,"b":[{"c":2,"d":1}]}'],
  ["keeps a field __proto__", JSON.parse('{"__proto__":{"b":1,"a":2}}'), '{"__proto__":{"a":2,"b":1}}'],
  ["has the JSON of an instance", [new URL("http://a/"), new Date(0)], '["http://a/","1970-01-01T00:00:00.000Z"]'],
])("the canonical text of an input %s", (_, input, text) => {
  expect(canonical(input as Json)).toBe(text);
});
