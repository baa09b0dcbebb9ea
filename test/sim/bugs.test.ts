/**
 * The source text that each planted bug replaces still exists exactly once.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { bugs } from "../../tools/sim/bugs/catalogue.ts";
import { mutate } from "../../tools/sim/bugs/mutant.ts";

test("there are at least 20 planted bugs, each with a different name", () => {
  expect(bugs.length).toBeGreaterThanOrEqual(20);
  expect(new Set(bugs.map(({ name }) => name)).size).toBe(bugs.length);
});

test.each(bugs.map((bug) => [bug.name, bug] as const))("%s", (_, bug) => {
  expect(() => mutate(bug, readFileSync(bug.file, "utf8"))).not.toThrow();
});
