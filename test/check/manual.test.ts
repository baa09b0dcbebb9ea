/** Rules for the text of the manual. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listFiles, root } from "../tidy/sources.ts";

test("no page installs slct by a name that is not ours", () => {
  const byName = /(npm (install|i|add)|pip install)( -[\w-]+)* "?slct(-sdk)?(?![\w./-])/;
  expect("npm install --save-dev slct").toMatch(byName);
  const files = listFiles("*.md", "python/slct", "src", "sdk", "llms.txt");
  expect(files.filter((path) => byName.test(readFileSync(join(root, path), "utf8")))).toEqual([]);
});
