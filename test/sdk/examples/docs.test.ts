/**
 * The manual and the README show no code for slct that is not compiled and run: every block of TypeScript is part of an
 * example, or a file of the tutorial, which test/e2e/sdk/tutorial.test.ts follows.
 */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

const root = new URL("../../../", import.meta.url);
const read = (path: string) => readFileSync(new URL(path, root), "utf8");
const sdkPages = readdirSync(new URL("docs/sdk", root)).map((name) => `docs/sdk/${name}`);
const pages = ["README.md", "docs/scaling.md", ...sdkPages];
const tutorial = "docs/sdk/getting-started.md";
const sources = ["examples", "test/sdk/examples"].flatMap((folder) =>
  readdirSync(new URL(folder, root), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => `${folder}/${name}`),
);

test("each block of code is part of an example", () => {
  const code = sources.map(read);
  const blocks = pages
    .filter((page) => page !== tutorial)
    .flatMap((page) => [...read(page).matchAll(/```ts\n([\s\S]*?)```/g)].map(([, block = ""]) => block))
    // One block shows a workflow for Temporal, to compare it with its port.
    .filter((block) => !block.includes('from "@temporalio/workflow"'));
  expect(blocks.length).toBeGreaterThan(15);
  // Paragraphs may leave out what is between them.
  const parts = blocks.flatMap((block) => block.trimEnd().split("\n\n"));
  expect(parts.filter((part) => !code.some((text) => text.includes(part)))).toEqual([]);
});

test("each code of the SDK is explained", () => {
  const errors = read("sdk/values/errors.ts");
  const union = errors.slice(errors.indexOf("export type SlctErrorCode"), errors.indexOf("export class SlctError"));
  const codes = [...union.matchAll(/\| "(\w+)"/g)].map(([, code = ""]) => code);
  expect(codes).toContain("not_durable");
  const explained = read("docs/reference/errors.md");
  expect(codes.filter((code) => !explained.includes(`| \`${code}\` |`))).toEqual([]);
});
