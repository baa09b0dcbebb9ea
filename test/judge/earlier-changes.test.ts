import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { earlierChanges } from "../../tools/released/earlier-changes.js";
import { releases } from "../../tools/released/releases.js";

test.for(earlierChanges)("the upgrade page tells of a change by $by: $words", ({ by, words }) => {
  const before = releases[releases.indexOf(by) - 1];
  expect(readFileSync(new URL(`../../docs/upgrades/from-${before}.md`, import.meta.url), "utf8")).toContain(words);
});

test("a change excuses only the tests of the releases before it", () => {
  const later = earlierChanges.flatMap(({ by, tests }) =>
    tests.filter(({ release }) => releases.indexOf(release) >= releases.indexOf(by)),
  );
  expect(later).toEqual([]);
});
