/** The forms of a program's own classes, and forms that only another language knows. */
import { deepStrictEqual } from "node:assert";
import { expect, test } from "vitest";
import { plainText } from "../../../protocol/forms.ts";
import { registerForm } from "../../../sdk/sdk.ts";
import { fromStored, passing, toStored } from "../../../sdk/values/stored/json.ts";
import { Money, randomValue } from "./random-values.ts";

test("a name belongs to one class, and a subclass needs a form of its own", () => {
  class Other {}
  class Debt extends Money {}
  const form = { name: "test.money", write: () => 1, read: () => new Other() };
  expect(() => registerForm(Other, form)).toThrow('the class Money has the name "test.money" already');
  expect(() => registerForm(Other, { name: "other" } as never)).toThrow("`write` and `read`");
  expect(() => toStored(new Debt(1n), "it")).toThrow("an instance of Debt");
});

const date = { $slct: "date", value: "2027-03-01T09:30:00.000Z" };

test.for<[object, unknown, string]>([
  [{ $slct: "decimal", value: "1.10" }, "1.10", '"1.10"'],
  [{ $slct: "tuple", value: [date] }, [new Date(date.value)], `["${date.value}"]`],
  [{ $slct: "class", name: "unknown", value: { a: 1 } }, { a: 1 }, '{"a":1}'],
  [{ $slct: "datetime", value: "2027-03-01T10:30:00+01:00" }, new Date(date.value), '"2027-03-01T10:30:00+01:00"'],
  [{ $slct: "datetime", value: "2027-03-01T10:30:00" }, "2027-03-01T10:30:00", '"2027-03-01T10:30:00"'],
  [{ $slct: "bigint", value: "9007199254740993" }, 9007199254740993n, "9007199254740993"],
  [{ $slct: "bigint", value: "1,2" }, "1,2", '"1,2"'],
  [{ $slct: "map", value: [[1, "a"]] }, new Map([[1, "a"]]), '{"1":"a"}'],
  [{ $slct: "map", value: [[true, "a"]] }, new Map([[true, "a"]]), '[[true,"a"]]'],
  [{ $slct: "map", value: [1] }, [1], "[1]"],
  [{ $slct: "number", value: "NaN" }, NaN, '"NaN"'],
  [{ $slct: "escaped", json: JSON.stringify(date) }, date, JSON.stringify(date)],
])("%j is read, shown and passed on", ([form, value, shown]) => {
  expect(fromStored(form as never)).toStrictEqual(value);
  expect(plainText(form)).toBe(shown);
  expect(toStored(fromStored([form] as never, passing), "it")).toStrictEqual([form]);
});

test("random values come back from their text", () => {
  for (let seed = 0; seed < 1000; seed++) {
    const text = JSON.stringify(toStored(randomValue(seed), "it"));
    deepStrictEqual(fromStored(JSON.parse(text) as never), randomValue(seed), text);
  }
});
