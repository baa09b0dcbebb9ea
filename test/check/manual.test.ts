/**
 * The manual stays short: each hand-written page has a budget of words. If a page outgrows it, mend the product, or move
 * the rule to the docstring of its method. Code does not count, and generated pages have no budget.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listFiles, root } from "../tidy/sources.js";

const read = (path: string) => readFileSync(join(root, "docs", path), "utf8");

const budgets: Readonly<Record<string, number>> = {
  "../README.md": 1000,
  "install.md": 400,
  "sdk/getting-started.md": 1350,
  "python/getting-started.md": 1150,
  "concepts.md": 900,
  "sdk/coming-from.md": 1500,
  "sdk/guide.md": 1350,
  "sdk/waiting.md": 1200,
  "sdk/children.md": 700,
  "sdk/activities.md": 350,
  "sdk/values.md": 950,
  "sdk/limits.md": 900,
  "sdk/schedules.md": 400,
  "sdk/streams.md": 250,
  "sdk/agents.md": 1100,
  "sdk/objects.md": 650,
  "sdk/testing.md": 450,
  "python/asyncio.md": 650,
  "sdk/examples.md": 600,
  "sdk/workers.md": 950,
  "sdk/changing-code.md": 1150,
  "sdk/debugging.md": 500,
  "sdk/failed-runs.md": 1400,
  "cli.md": 650,
  "embedded.md": 750,
  "production.md": 1250,
  "security.md": 1800,
  "backup.md": 1850,
  "operations.md": 2750,
  "scaling.md": 2050,
  "upgrades.md": 1600,
  "guarantees.md": 1150,
  "pitfalls.md": 1000,
  "api/runs.md": 1650,
  "api/reference.md": 2250,
};
const wordsMax = 42_000;

function wordsIn(markdown: string): number {
  const prose = markdown.replace(/```[^]*?```/g, "").replace(/\]\([^)]*\)/g, "]");
  return prose.split(/\s+/).filter((word) => /\w/.test(word)).length;
}

test("words are counted without code, signs and the targets of links", () => {
  expect(wordsIn("| one [two](a.md) |\n```ts\nconst no = 1;\n```\n- three")).toBe(3);
});

test.each(Object.entries(budgets))("%s has at most %i words", (page, budget) => {
  expect(wordsIn(read(page))).toBeLessThanOrEqual(budget);
});

test("each hand-written page of the index has a budget, and all of them fit into the whole", () => {
  const [handWritten = ""] = read("README.md").split("## Reference");
  const pages = [...handWritten.matchAll(/^\| \[.+?\]\((.+?)\)/gm)].map(([, page]) => page);
  expect(["../README.md", ...pages].sort()).toEqual(Object.keys(budgets).sort());
  expect(Object.values(budgets).reduce((sum, budget) => sum + budget)).toBeLessThanOrEqual(wordsMax);
});

test("no page installs slct by a name that is not ours", () => {
  const byName = /(npm (install|i|add)|pip install)( -[\w-]+)* "?slct(-sdk)?(?![\w./-])/;
  expect("npm install --save-dev slct").toMatch(byName);
  const files = listFiles("*.md", "python/slct", "src", "sdk", "llms.txt");
  const current = files.filter((path) => !path.startsWith("test/released/"));
  expect(current.filter((path) => byName.test(readFileSync(join(root, path), "utf8")))).toEqual([]);
});
