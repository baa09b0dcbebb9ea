/** The tiers, as vitest reads them, and what a test does without a tool that it needs. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { expect, test } from "vitest";
import { listFiles, root } from "./tidy/sources.js";
import { globOf, tiers } from "./tiers.js";

function vitest(args: readonly string[], variables: Record<string, string> = {}) {
  const env = { ...process.env, NO_COLOR: "1", ...variables };
  return spawnSync(process.execPath, ["node_modules/vitest/vitest.mjs", ...args], { cwd: root, env, encoding: "utf8" });
}

const files = listFiles("test/*.test.ts");
const listed = (
  JSON.parse(vitest(["list", "--filesOnly", "--json"]).stdout) as { file: string; projectName: string }[]
).map(({ file, projectName }) => ({ file: relative(root, file), tier: projectName }));

test("each file is in one tier, and one command runs each tier", () => {
  expect(listed.map(({ file }) => file).sort()).toEqual(files);
  const projects = [...readFileSync(join(root, "package.json"), "utf8").matchAll(/(?<=vitest run.*--project )[\w:]+/g)];
  expect(projects.map(String).sort()).toEqual(tiers.map(({ name }) => name).sort());
});

test("each path of a tier exists", () => {
  const starts = tiers.flatMap(({ paths }) => paths.map((path) => globOf(path).replace(/\*.*/, "")));
  expect(starts.filter((start) => !files.some((file) => file.startsWith(start)))).toEqual([]);
});

test("npm test needs no tool, and covers every folder", () => {
  const quick = listed.filter(({ tier }) => tier.startsWith("quick")).map(({ file }) => file);
  expect(quick.filter((file) => readFileSync(join(root, file), "utf8").includes("/needs.js"))).toEqual([]);
  const foldersOf = (paths: readonly string[]) => new Set(paths.flatMap((path) => /^test\/\w+\//.exec(path) ?? []));
  expect([...foldersOf(files)].filter((folder) => !foldersOf(quick).has(folder))).toEqual([]);
});

test("a missing tool fails with its name, and an excused one is printed and counted", () => {
  const run = (excused: string) => vitest(["run", "test/e2e/tls.test.ts"], { PATH: "", SLCT_TEST_WITHOUT: excused });
  const [missing, excused] = [run("nginx"), run("nginx,openssl")];
  expect(missing.stderr).toContain("missing: openssl");
  expect(missing.status).toBe(1);
  expect(excused.stderr).toContain("skipped: tests that need openssl");
  expect(excused.stdout).toMatch(/Tests +\d+ skipped/);
  expect(excused.status).toBe(0);
});
