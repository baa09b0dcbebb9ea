import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listFiles, root } from "../tidy/sources.ts";

test("the console has no line that turns text into markup", () => {
  const sources = listFiles("console").filter((path) => path !== "console/README.md");
  const lines = sources.flatMap((path) => readFileSync(join(root, path), "utf8").trimEnd().split("\n"));
  expect(lines.length).toBeGreaterThan(0);
  expect(lines.filter((line) => /(inner|outer|adjacent)HTML/i.test(line))).toEqual([]);
});
