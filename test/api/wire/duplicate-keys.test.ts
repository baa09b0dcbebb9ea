/**
 * The scanner compares most keys by a hash. It must find exactly the duplicates that a comparison of strings finds.
 */
import { expect, test } from "vitest";
import { compactJson } from "../../../api/wire/json/reader.ts";
import { Random } from "../../../runs/format/random.ts";

const limits = { jsonDepthMax: 64, jsonValuesMax: 50_000 };
/** `Aa` and `BB` have the same hash, and two keys have a second spelling. */
const keys = ["Aa", "BB", "a", "\\u0061", "é", "\\u00e9", "", "b", "c", "d", "e", "f"];

test("a key is refused if, and only if, its own object has it already", () => {
  const random = new Random("0123456789abcdef0123456789abcdef", "keys");
  const below = (count: number) => Math.floor(random.next() * count);
  let refused = 0;
  for (let round = 0; round < 500; round++) {
    const duplicates: string[] = [];
    const object = (depth: number): string => {
      const seen = new Set<string>();
      const filler = Array.from({ length: below(4) === 0 ? 29 + below(6) : 0 }, (_, at) => `"k${at}":0`);
      const members = Array.from({ length: below(5) }, () => {
        const written = `"${keys[below(keys.length)]}"`;
        const key = JSON.parse(written) as string;
        if (seen.has(key)) duplicates.push(key);
        seen.add(key);
        return `${written} : ${depth > 0 && below(2) === 0 ? object(depth - 1) : "1"}`;
      });
      return `{${[...filler, ...members].join(",")}}`;
    };
    const text = object(3);
    const scan = () => Buffer.from(compactJson(Buffer.from(text), limits)).toString();
    if (duplicates.length === 0) expect(scan()).toBe(text.replaceAll(" ", ""));
    else expect(scan).toThrow(`duplicate key ${JSON.stringify(duplicates[0])}`);
    refused += Math.min(1, duplicates.length);
  }
  expect(refused).toBeGreaterThan(50);
  expect(refused).toBeLessThan(450);
});
