import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { checkCommit } from "../../tools/released/releases.js";
import type { Result } from "../../tools/released/reporter.js";
import { testsOf, verdictOf, type Entry } from "../../tools/released/verdict.js";

const entry: Entry = {
  list: "corrected",
  reason: "hung",
  tests: testsOf("0.3.0", { "a.test.ts": ["listed"] }),
};

test.each([
  ["a listed test fails", "0.3.0", { listed: "failed", other: "passed" }, { passed: 1, failures: [] }],
  ["another test fails", "0.3.0", { listed: "failed", other: "failed" }, { passed: 0, failures: ["other"] }],
  ["a listed test passes", "0.3.0", { listed: "passed" }, { passed: 0, failures: ["listed"] }],
  ["a listed test does not run", "0.3.0", { listed: "skipped", other: "passed" }, { passed: 1, failures: ["listed"] }],
  ["the list is for another release", "0.4.0", { listed: "failed" }, { passed: 0, failures: ["listed"] }],
  ["the file does not load", "0.3.0", { "": "failed" }, { passed: 0, failures: ["", "listed"] }],
] as const)("%s", (_, release, statuses, expected) => {
  const results = Object.entries(statuses).map(([title, status]): Result => ({
    file: "a.test.ts",
    title,
    status,
    message: "",
    ms: 0,
  }));
  const { passed, failures } = verdictOf({ release, results, isDue: () => true }, [entry]);
  expect({ passed, failures: failures.map(({ title }) => title) }).toEqual(expected);
});

test("a listed test is not missed if a filter leaves out its file", () => {
  expect(verdictOf({ release: "0.3.0", results: [], isDue: () => false }, [entry]).failures).toEqual([]);
});

test("a folder without the commit of a release is refused", () => {
  expect(() => checkCommit(tmpdir(), "0.3.0")).toThrow(/no commit 0180a9b.*git fetch --unshallow/);
});
