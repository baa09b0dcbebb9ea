/** Only `migrations/`, its tests, the changelog and the page on upgrades speak of the past. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { mentionsOfPast, releases } from "../tidy/past.ts";
import { listFiles, root } from "../tidy/sources.ts";

const [first = ""] = releases;
const mentions = [
  ...releases.map((release) => `// A node of ${release} has no salt.`),
  `if (release === "${first}") return;`,
  ...["worker", "releases"].map((word) => `It is ignored by the earlier ${word}.`),
];

test.for(mentions)("%s is refused, except where the past lives", (text) => {
  for (const path of ["sdk/x.ts", "docs/x.md", "test/x.py"]) expect(mentionsOfPast(path, text)).toHaveLength(1);
  for (const path of ["migrations/x.ts", "test/migrations/x.ts", "CHANGELOG.md", "docs/upgrades.md"])
    expect(mentionsOfPast(path, text)).toEqual([]);
});

test("a folder for the past is refused", () => {
  expect(mentionsOfPast("sdk/earlier/x.ts", "")).toEqual(["sdk/earlier/x.ts"]);
});

test.for([`"other": "^${first}"`, `10.${first}`, `${first}.1`, "an earlier step"])("%s is no mention", (text) => {
  expect(mentionsOfPast("sdk/x.ts", text)).toEqual([]);
});

test("no other file mentions the past", () => {
  const files = listFiles("*");
  expect(files.length).toBeGreaterThan(1000);
  expect(files.flatMap((path) => mentionsOfPast(path, readFileSync(join(root, path), "utf8")))).toEqual([]);
});
