/** The JSON that a command reads from a file. */
import { describe, expect, test } from "vitest";
import { messageOf } from "../../src/cli/errors.ts";
import { inputOf, valueOf } from "../../src/cli/output/json.ts";

function errorOf(text: string): string {
  try {
    return `read as ${typeof inputOf(text)}`;
  } catch (error) {
    return messageOf(error);
  }
}

describe.each([
  ["small", "a"],
  ["large", "a".repeat(1024 * 1024)],
])("an error in a %s file", (_, first) => {
  test.each([
    '"b": oops',
    '"b": 1,}',
    "'b': 1",
    '"b": "x',
    '"b": 12345678901234567890',
    '"b": 1e-999',
    '"a": 2',
    "// b",
  ])("names the line of %s", (third) =>
    expect(errorOf(`{\r\n  "a": "${first}",\r\n  ${third}\r\n}\r\n`)).toContain("in line 3"),
  );

  test("names the line of a comment before the value", () => {
    expect(errorOf(`\n// note\n{ "a": "${first}" }\n`)).toContain("in line 2");
  });
});

test.for(["1234567890123456.78", "1.000000000000000001", "9007199254740993.0", "1e999"])(
  "the number %s is refused, because a run would get another one",
  (number) => expect(errorOf(`{"a": "\\"", "v": ${number}}`)).toContain(`cannot read ${number} exactly`),
);

test.for(["0.1", "1.0", "0.30000000000000004", "-0.10000000000000001", "1e300", '"1.000000000000000001"'])(
  "%s is read as JavaScript reads it",
  (text) => expect(inputOf(text)).toBe(JSON.parse(text)),
);

test.for([inputOf, valueOf])("a byte order mark is ignored", (read) => {
  expect(read('\uFEFF{"a":1}\r')).toEqual({ a: 1 });
});
