/** The checks of the soak test find what they are for. */
import { expect, test } from "vitest";
import { checkConcurrency, checkRate, checkSteps, firstAttempts } from "../../tools/soak/checks.ts";
import { checkGrowth } from "../../tools/soak/usage.ts";

/** `step:key:run`, 400 ms apart. */
const effectsOf = (text: string) =>
  text.split(" ").map((word, at) => {
    const [step = "", key = step, run = "r"] = word.split(":");
    return { run, step, key, atMs: 400 * at };
  });

test.each([
  ["a a b c end", []],
  ["a c", []],
  ["a b a c", ["a of r ran after it had finished"]],
  ["a c end c", ["c of r ran after it had finished"]],
  ["a b b c", ["b of r ran twice"]],
  ["a a:other c", ["a of r had two idempotency keys"]],
  ["a c:a", ["c of r had the idempotency key of a of r"]],
  ["a d", ["d of r was not expected", "c of r did not run"]],
])("steps %s", (text, found) => {
  const expected = new Map([["r", { steps: ["a", "b", "c"], optional: ["b"], atMostOnce: ["b"] }]]);
  expect(checkSteps(effectsOf(text), expected)).toEqual(found);
});

test("limits", () => {
  const effects = firstAttempts(effectsOf("open:1:x close:2:x open:3:y open:4:z open:4:z"));
  expect(checkConcurrency(effects, 1, () => "all")).toEqual(["y, z ran at the same time"]);
  expect(checkConcurrency(effects, 1, (run) => run)).toEqual([]);
  expect([2, 3].map((limit) => checkRate(effects, limit).length)).toEqual([2, 0]);
});

test("growth counts after the first third", () => {
  const samples = [50, 100, 150].map((mib) => ({
    "records of a node": mib,
    "disk of a node": mib,
    "memory of a node": Math.min(mib, 100),
  }));
  expect(checkGrowth(samples)).toEqual(["records of a node grew from 100 to 150 MiB"]);
});
