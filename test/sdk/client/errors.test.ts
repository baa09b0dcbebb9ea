/** An error keeps its code, details, cause and fields when it is stored and read again. */
import { expect, test } from "vitest";
import { Failure, readError, writeError } from "../../../sdk/values/errors.ts";

const stored = (thrown: unknown) => readError(JSON.parse(JSON.stringify(writeError(thrown))));
const withFields = (error: Error, fields: object) => Object.assign(error, fields);
const refusals = ["connect ECONNREFUSED 10.0.0.7:5432", "connect ECONNREFUSED 10.0.0.8:5432"];

test.each<[string, unknown, object]>([
  [
    "its cause, and the cause of that",
    new TypeError("fetch failed", { cause: withFields(new Error("other side closed"), { code: "UND_ERR_SOCKET" }) }),
    { message: "fetch failed", code: "failed", cause: { message: "other side closed", code: "UND_ERR_SOCKET" } },
  ],
  [
    "the parts of an AggregateError, which are its message if it has none",
    withFields(new AggregateError(refusals.map((text) => withFields(new Error(text), { code: "ECONNREFUSED" }))), {
      code: "ECONNREFUSED",
    }),
    {
      message: refusals.join("; "),
      code: "ECONNREFUSED",
      fields: { errors: refusals.map((message) => ({ message, code: "ECONNREFUSED" })) },
    },
  ],
  [
    "its own fields, but not the request behind it, which can have secrets",
    withFields(new Error("no"), { code: 402, status: 402, config: { headers: { authorization: "secret" } } }),
    { message: "no", code: "402", fields: { status: 402 } },
  ],
  [
    "the fields of an object that is no error, which are its message if it has none",
    { error: { text: "card declined" }, big: 2 ** 60, at: new Date(0), call: () => 1 },
    {
      message: `{"error":{"text":"card declined"},"big":"1152921504606847000","at":"1970-01-01T00:00:00.000Z"}`,
      fields: { error: { text: "card declined" } },
    },
  ],
  ["no half of a character", new Error("🎉".slice(0, 1)), { message: "\ufffd" }],
  ["the number of a DOMException is no code", new DOMException("over", "AbortError"), { code: "failed" }],
  [
    "details and cause of a Failure",
    new Failure("no", { details: [1], cause: "x" }),
    { details: [1], cause: { message: "x" } },
  ],
])("W36 an error keeps %s", (_, thrown, kept) => {
  expect(stored(thrown)).toMatchObject(kept);
  expect(writeError(stored(stored(thrown)))).toEqual(writeError(stored(thrown)));
});

test("an error with deadlocks, getters that throw and megabytes stays small", () => {
  const deadlock: Record<string, unknown> = { text: "x".repeat(1e6), list: Array.from({ length: 1e4 }, () => "word") };
  deadlock["self"] = deadlock;
  Object.defineProperty(deadlock, "broken", { enumerable: true, get: () => JSON.parse("{") as unknown });
  const error = new Error("round", { cause: deadlock });
  deadlock["cause"] = error;
  const text = JSON.stringify(writeError(error));
  expect(text.length).toBeLessThan(40_000);
  expect(text).toContain("word");
});
