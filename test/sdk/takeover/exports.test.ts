/** Programs that were written for release 0.2.0 find everything that they import. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");
const { exports } = JSON.parse(read("../../../package.json")) as { exports: Record<string, { default: string }> };
const modules = read("../../released/0.2.0/exports.txt").trim().split("\n");

test.for(modules.map((line) => line.split(": ")))("%s exports what it did", async ([name = "", names = ""]) => {
  const source = exports[name]?.default.replace("./dist/", "../../../") ?? "";
  const today = (await import(new URL(source, import.meta.url).href)) as object;
  expect(names.split(" ").filter((one) => !(one in today))).toEqual([]);
});
