/** The tiers, as vitest reads them, and what a test does without a tool that it needs. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { expect, test } from "vitest";
import { listFiles, root } from "../tidy/sources.ts";
import { cpuReport } from "../cpu-report.ts";
import { longFiles } from "../long-files.ts";
import { globsOf, tiers } from "../tiers.ts";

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

test(".ci/run runs each tier once, and those of other people's software only with --all", () => {
  const lines = readFileSync(join(root, ".ci/run"), "utf8").matchAll(
    /^ *(if_all )?(?:in_background )?tiers \d+ (.+)$/gm,
  );
  const named = [...lines].flatMap(([, ifAll, names = ""]) => names.split(" ").map((name) => ({ name, ifAll })));
  expect(named.map(({ name }) => name).sort()).toEqual(tiers.map(({ name }) => name).sort());
  for (const { name, ifAll } of named) expect(ifAll !== undefined, name).toBe(/^(e2e|faults|integrations)/.test(name));
});

test.for([
  ["test/raft/random.test.ts", "quick"],
  ["test/raft/seeds.slow.test.ts", "slow"],
  ["test/sdk/worker/memory.isolated.test.ts", "slow:isolated"],
  ["test/migrations/processes/cluster.test.ts", "core"],
  ["test/e2e/tls.test.ts", "e2e"],
  ["test/faults/chaos.alone.test.ts", "faults:alone"],
])("the folder of %s puts it into the tier %s", ([file, tier]) => {
  expect(listed).toContainEqual({ file, tier });
});

test("the files that a tier names, and those that start first, exist", () => {
  const named = tiers.flatMap(globsOf).filter((glob) => !glob.includes("*"));
  expect(files).toEqual(expect.arrayContaining([...named, ...longFiles]));
});

test("npm test needs no tool, and covers the folder of each subject", () => {
  const quick = listed.filter(({ tier }) => tier === "quick").map(({ file }) => file);
  expect(quick.filter((file) => readFileSync(join(root, file), "utf8").includes("/needs.js"))).toEqual([]);
  const foldersOf = (paths: readonly string[]) => new Set(paths.map((path) => /^test\/(\w+)\//.exec(path)?.[1]));
  const subjects = [...foldersOf(files)].filter((folder) => !tiers.some(({ name }) => name === folder));
  expect(subjects.filter((folder) => !foldersOf(quick).has(folder))).toEqual([]);
});

test("the report of CPU time has each file and each sum, and marks a missed budget", () => {
  const times = [
    { path: "test/a.test.ts", tier: "quick", cpuMs: 2500 },
    { path: "test/b.test.ts", tier: "quick", cpuMs: 300 },
    { path: "test/e2e/c.test.ts", tier: "e2e", cpuMs: 9_000_000 },
  ];
  expect(cpuReport(times)).toEqual([
    "cpu: 9000.0 s  test/e2e/c.test.ts",
    expect.stringMatching(/^cpu: 9000.0 s {2}the tier e2e, .*\(over \d+ s\)$/),
    "cpu:    0.3 s  test/b.test.ts",
    "cpu:    2.5 s  test/a.test.ts (over 2 s)",
    expect.stringMatching(/^cpu: {4}2.8 s {2}the tier quick, whose budget is \d+ s$/),
  ]);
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
