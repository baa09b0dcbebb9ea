/**
 * The short way for plain values must give what JSON gives, and must leave every other value to the full rules.
 */
import { expect, test } from "vitest";
import { Random } from "../../runs/format/random.js";
import { checkPlain, restore, store } from "../../sdk/values/json.js";
import { depthMax, plainCopy } from "../../sdk/values/plain.js";
import { survey } from "../../sdk/values/size.js";

const leaves = [null, true, false, 0, -0, 1.5, -7, Number.MAX_SAFE_INTEGER, "", "é\n", "\ud800"];
const names = ["b", "a", "10", "2", "", "constructor", "length"];

function plainValue(random: Random, depth: number): unknown {
  const below = (count: number) => Math.floor(random.next() * count);
  const kind = depth === 0 ? 0 : below(3);
  if (kind === 0) return leaves[below(leaves.length)];
  const parts = Array.from({ length: below(5) }, () => plainValue(random, depth - 1));
  if (kind === 1) return parts;
  return Object.fromEntries(parts.map((part) => [names[below(names.length)], below(6) === 0 ? undefined : part]));
}

function nested(levels: number): unknown {
  return levels === 0 ? 1 : [nested(levels - 1)];
}

test("a plain value is copied as JSON copies it", () => {
  const random = new Random("0123456789abcdef0123456789abcdef", "plain");
  for (let round = 0; round < 500; round++) {
    const value = [plainValue(random, 4)];
    const text = JSON.stringify(value);
    const copy = plainCopy(value);
    expect(copy).toEqual(JSON.parse(text));
    expect(JSON.stringify(copy)).toBe(text);
    expect(survey(copy).bytesMax).toBeGreaterThanOrEqual(Buffer.byteLength(text));
  }
});

test("the copy shares no part with the value", () => {
  const value = { lines: [{ count: 1 }] };
  const copy = plainCopy(value);
  for (const line of value.lines) line.count = 2;
  expect(copy).toEqual({ lines: [{ count: 1 }] });
});

const cyclic: Record<string, unknown> = {};
cyclic["self"] = cyclic;

test.each<[string, unknown]>([
  ["a date", new Date(0)],
  ["bytes", new Uint8Array(1)],
  ["a map", new Map()],
  ["an error", new Error("no")],
  ["toJSON", { toJSON: () => 1 }],
  ["NaN", NaN],
  ["an inexact integer", 2 ** 53],
  ["a bigint", 1n],
  ["a function", () => 1],
  ["undefined in a list", [undefined]],
  ["a lookalike of a form", { $slct: "bytes", base64: "" }],
  ["the key __proto__", JSON.parse('{"__proto__":{}}')],
  ["a cycle", cyclic],
])("%s is left to the full rules", (_, part) => {
  expect(plainCopy({ list: [part] })).toBeUndefined();
});

test("the short way ends at the depth that the service refuses", () => {
  expect(plainCopy(nested(depthMax))).toEqual(nested(depthMax));
  expect(() => checkPlain(nested(depthMax), "it")).not.toThrow();
  expect(plainCopy(nested(depthMax + 1))).toBeUndefined();
});

test("a getter that throws is reported with the name of the value", () => {
  const value = {
    get total(): number {
      throw new Error("no total");
    },
  };
  expect(() => store(value, "the cart")).toThrow("the cart is no JSON: no total");
});

test("bytes deep in a value are restored", () => {
  const value = { files: [{ name: "a", content: Uint8Array.of(1, 2) }] };
  expect(restore(store(value, "it"))).toEqual(value);
});
