/**
 * The body scanner: what it refuses, what it keeps, and that it otherwise agrees with JSON.parse on every text.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { joinChunks, listChunks } from "../../api/wire/json/writer.ts";
import { compactJson, parseBody } from "../../api/wire/json/reader.ts";
import type { Envelope, JsonLimits } from "../../api/wire/json/reader.ts";
import { defaultLimits } from "../../api/rules.ts";
import { SlctError } from "../../protocol/errors.ts";
import { fieldsOf } from "../../api/wire/fields.ts";
import type { BodyName } from "../../api/contract.ts";
import { badTexts, badUtf8 } from "./rows/bad-json.ts";

const parse = (text: string | Buffer, name: BodyName = "PutBody", limits: JsonLimits = defaultLimits) =>
  parseBody(Buffer.from(text), limits, fieldsOf(name)).value;
const compact = (text: string) => Buffer.from(compactJson(Buffer.from(text), defaultLimits)).toString();

function codeOf(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    if (error instanceof SlctError) return error.code;
    throw error;
  }
  return "accepted";
}

/** Plain values; raw members become their text. */
function plain(value: Envelope): unknown {
  if (value instanceof Uint8Array) return `raw ${Buffer.from(value).toString()}`;
  if (Array.isArray(value)) return (value as Envelope[]).map(plain);
  if (value === null || typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, plain(member)]));
}

const nested = (depth: number) => "[".repeat(depth) + "]".repeat(depth);

describe("refusals", () => {
  test.each(badTexts)("%s", (_name, text, code) => {
    expect(codeOf(() => parse(text))).toBe(code);
  });

  test.each(badUtf8)("P7 invalid UTF-8: %s", (_name, bytes) => {
    expect(codeOf(() => parse(Buffer.from(bytes)))).toBe("bad_json");
  });

  test("the limits are those that are given", () => {
    const limits = { jsonDepthMax: 2, jsonValuesMax: 4 };
    expect(codeOf(() => parse("[[[]]]", "PutBody", limits))).toBe("too_deep");
    expect(codeOf(() => parse("[1,2,3,4]", "PutBody", limits))).toBe("too_many");
    expect(codeOf(() => parse("[[1,2]]", "PutBody", limits))).toBe("accepted");
  });
});

test("a key is not taken for another one that was read before", () => {
  // The bytes of "é" are the codes of "Ã©". The others have the same hash, or differ from one another in the middle.
  const keys = ["\u00c3\u00a9", "\u00e9", "abba", "acca", "abca", "", "a", "Ab\\u0062a", "x".repeat(40)];
  const ignored = (text: string) => [...parseBody(Buffer.from(text), defaultLimits, fieldsOf("PutBody")).ignored];
  for (const list of [keys, [...keys].reverse()]) {
    for (const key of list) expect(ignored(`{"ID":"","${key}":1}`)).toEqual([JSON.parse(`"${key}"`)]);
    const all = `{"ID":"",${list.map((key, n) => `"${key}":${n}`).join()}}`;
    expect(ignored(all)).toEqual(Object.keys(JSON.parse(all) as object).slice(1));
  }
});

test("the parts of a long list are joined on the way", async () => {
  const items = [3, 12_000, 0, 9999, 1];
  const chunksOf = (count: number) => ["[", ...Array.from({ length: count }, (_, n) => (n > 0 ? ",0" : "0")), "]"];
  const written = await listChunks(items, chunksOf);
  expect(written.length).toBeLessThan(20);
  expect(JSON.parse(joinChunks(written).toString())).toEqual(
    items.map((count) => Array.from({ length: count }, () => 0)),
  );
  expect(joinChunks(await listChunks([], chunksOf)).toString()).toBe("[]");
});

describe("what is accepted at the edge of the limits", () => {
  test.each([
    ["depth 64", nested(64)],
    ["50,000 values", `[${"1,".repeat(49_998)}1]`],
    ["2^53-1", "9007199254740991"],
    ["-(2^53-1)", "-9007199254740991"],
    ["a decimal beyond 2^53", "9007199254740993.5"],
    ["1e21", "1e21"],
    ["the largest double", "1.7976931348623157e308"],
    ["a number below the smallest double", "1e-400"],
    ["minus zero", "-0"],
    ["a lone surrogate as an escape", '"\\ud800"'],
    ["all white space", " \t\r\n1 \t\r\n"],
    ["a byte order mark", "\ufeff1"],
  ])("%s", (_name, text) => {
    expect(plain(parse(text))).toEqual(JSON.parse(text.replace("\ufeff", "")));
  });
});

describe("the limit of values", () => {
  const row = (id: number) => `{"id":${id},"name":"Customer ${id}","city":"Berlin","paid":true,"total":12.5,"note":""}`;
  const rows = (count: number) => Array.from({ length: count }, (_, id) => row(id)).join();
  const members = (count: number) => Array.from({ length: count }, (_, id) => `"customer-${id}":0`).join();

  test.each([
    ["a table as large as a body may be", `{"Data":[${rows(45_000)}]}`, "accepted"],
    ["many short values", `{"Data":[${"0,".repeat(200_000)}0]}`, "too_many"],
    ["many values of slct", `{"Cancel":[${'"select-1",'.repeat(50_000)}""]}`, "too_many"],
    ["an object of 50,000 members", `{"Data":{${members(50_000)}}}`, "accepted"],
    ["an object of 50,001 members", `{"Data":{${members(50_001)}}}`, "too_many"],
  ])("%s", (_name, text, code) => {
    expect(text.length).toBeLessThan(defaultLimits.bodyBytesMax);
    expect(codeOf(() => parse(text))).toBe(code);
  });
});

describe("the user's values stay text", () => {
  test.each([
    ["numbers as written", '{"Data":1.0}', { Data: "raw 1.0" }],
    ["long decimals", '{"Data":[3.14159265358979323846264338]}', { Data: "raw [3.14159265358979323846264338]" }],
    ["key order", '{"Data":{"b":1,"a":2,"1":3}}', { Data: 'raw {"b":1,"a":2,"1":3}' }],
    ["escapes as written", '{"Data":"\\u0041\\/"}', { Data: 'raw "\\u0041\\/"' }],
    ["white space in strings", '{"Data": [ "a  b" , 1 ] }', { Data: 'raw ["a  b",1]' }],
    ["quotes in strings", '{"Data": { "a \\" b" : " c " } }', { Data: 'raw {"a \\" b":" c "}' }],
    ["null", '{"Data":null}', { Data: "raw null" }],
    ["Vars", '{"Vars": { "a" : 1 } }', { Vars: 'raw {"a":1}' }],
    [
      "in nested envelopes",
      '{"Selects":[{"Cases":[{"Data": [ 1 ]}]}]}',
      { Selects: [{ Cases: [{ Data: "raw [1]" }] }] },
    ],
    ["not inside opaque values", '{"Data":{"Data":1}}', { Data: 'raw {"Data":1}' }],
    ["the key as an escape", '{"D\\u0061ta":1.0}', { Data: "raw 1.0" }],
    ["in any letter case", '{"data":1.0}', { Data: "raw 1.0" }],
  ])("%s", (_name, text, expected) => {
    expect(plain(parse(text))).toEqual(expected);
  });

  test("those of other requests too", () => {
    expect(plain(parse('{"Value": [ 2 ]}', "CloseBody"))).toEqual({ Value: "raw [2]" });
    expect(plain(parse('{"Details": [ 3 ]}', "LockBody"))).toEqual({ Details: "raw [3]" });
  });

  test("P5 __proto__, constructor and prototype are keys like any other", () => {
    const text = '{"__proto__":{"polluted":1},"constructor":2,"Data":{"__proto__":3}}';
    const value = parse(text) as Record<string, Envelope>;
    expect("toString" in value).toBe(false);
    expect(Object.keys(value)).toEqual(["Data"]);
    expect(Buffer.from(value["Data"] as Uint8Array).toString()).toBe('{"__proto__":3}');
    expect(({} as Record<string, unknown>)["polluted"]).toBeUndefined();
  });

  test("long stretches between white space survive", () => {
    const long = "x".repeat(1000);
    expect(compact(`{ "a" : "${long}" , "b" : [ "${long}" ] }`)).toBe(`{"a":"${long}","b":["${long}"]}`);
  });
});

describe("agreement with JSON.parse", () => {
  /** What JSON.parse accepts and the protocol refuses. */
  const documented = new Set(["unsafe_number", "too_deep", "too_many", "bad_request"]);

  test("any value, however indented, comes back as text without white space", async () => {
    await fc.assert(
      fc.property(fc.json({ maxDepth: 5 }), fc.constantFrom(undefined, 1, "\t", "\r\n "), (text, indent) => {
        fc.pre(!/(^|[^.\d])\d{16,}(?![\d.eE])/.test(text));
        const value: unknown = JSON.parse(text);
        expect(compact(JSON.stringify(value, null, indent))).toBe(JSON.stringify(value));
        expect(plain(parse(`{"Data":${text}}`))).toEqual({ Data: `raw ${JSON.stringify(value)}` });
      }),
      { seed: 1 },
    );
  });

  test("any text made of JSON's own pieces is accepted by both or by none", async () => {
    const pieces = [
      "{",
      "}",
      "[",
      "]",
      ",",
      ":",
      '"',
      "\\",
      "u0041",
      "-",
      "0",
      "1",
      ".",
      "e",
      "+",
      "true",
      "null",
      " ",
      "a",
      "é",
      "\u0001",
      '"k"',
    ];
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...pieces), { maxLength: 12 }), (chosen) => {
        const text = chosen.join("");
        const theirs = codeOf(() => {
          try {
            JSON.parse(text);
          } catch {
            throw new SlctError("bad_json", text);
          }
        });
        for (const ours of [codeOf(() => parse(text)), codeOf(() => compact(text))]) {
          if (theirs === "bad_json") expect(ours).not.toBe("accepted");
          else expect(ours === "accepted" || documented.has(ours) || hasDuplicate(text)).toBe(true);
        }
      }),
      { numRuns: 5000, seed: 1 },
    );
  });

  /** Text that JSON.parse prints back shorter has lost a member: a duplicate key. */
  function hasDuplicate(text: string): boolean {
    const count = (one: string) => (one.match(/:/g) ?? []).length;
    return count(JSON.stringify(JSON.parse(text))) < count(text);
  }
});
