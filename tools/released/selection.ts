/**
 * Chooses the test files of a release that judge today's package, and gives each other file its reason.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { userFolders } from "./product.js";
import type { CutTest, Pruned, Pruner } from "./pruning.js";
import { leftOutFiles } from "./rules.js";
import { sourcesIn, type Places } from "./workspace.js";

export interface TestFile {
  /** The path from the root of the release. */
  readonly path: string;
  /** The tier of the release that has the file, or `python`. */
  readonly tier: string;
  /** Why the whole file is left out. */
  readonly leftOut: LeftOut | undefined;
  /** The tests that are left out of a file that runs. */
  readonly cutTests: readonly CutTest[];
  /** Files of two releases with the same hash do the same. Python's files have none. */
  readonly hash: string | undefined;
}

export interface LeftOut {
  readonly reason: string;
  readonly detail?: string;
}

interface Tier {
  readonly name: string;
  readonly paths: readonly string[];
}

export const repeat: LeftOut = { reason: "runs as the same file of a later release" };

export const python = "python3.11";

export async function selectTypeScript(root: string, pruner: Pruner): Promise<TestFile[]> {
  const tiers = await tiersOf(root);
  const sources = userFolders.flatMap((folder) => sourcesIn(root, folder));
  // Python's tests and the examples start programs that no TypeScript names.
  for (const path of sources) pruner.prune(path);
  return sources
    .filter((path) => path.endsWith(".test.ts"))
    .map((path) => {
      const tier = tiers.find(({ paths }) => paths.some((one) => isIn(one, path)))?.name ?? "";
      return testFile(path, tier, pruner.prune(path));
    });
}

/** It also cuts the tests that need private names out of the files. */
export function selectPython({ root, repository }: Places): TestFile[] {
  const script = join(repository, "tools/released/prune.py");
  const printed = execFileSync(python, [script, join(root, "python/tests")], { encoding: "utf8" });
  const files = JSON.parse(printed) as Record<string, Found>;
  return Object.entries(files).map(([name, pruned]) => testFile(`python/tests/${name}`, "python", pruned));
}

/** Leaves out each file that runs anyway, as a file of a later release. */
export function withoutRepeats(files: readonly TestFile[], later: readonly TestFile[]): TestFile[] {
  const running = new Set(later.filter(({ leftOut }) => leftOut === undefined).map(({ hash }) => hash));
  return files.map((file) => {
    const isRepeat = file.leftOut === undefined && file.hash !== undefined && running.has(file.hash);
    return isRepeat ? { ...file, leftOut: repeat, cutTests: [] } : file;
  });
}

type Found = Pick<Pruned, "hasTests" | "cutTests"> & Partial<Pruned>;

function testFile(path: string, tier: string, { needs, cutTests, hasTests, usesPackage, hash }: Found): TestFile {
  const without = (leftOut: LeftOut) => ({ path, tier, hash, leftOut, cutTests: [] });
  const internal = needs ?? (hasTests ? undefined : cutTests[0]?.needs);
  if (internal !== undefined) return without({ reason: "needs internals", detail: internal });
  if (usesPackage === false) return without({ reason: "does not use the package" });
  const rule = leftOutFiles.find(({ covers }) => covers({ path, tier }));
  return rule ? without({ reason: rule.reason }) : { path, tier, hash, leftOut: undefined, cutTests };
}

/** 0.1.0 and 0.2.0 have no table. Their files are in the tier that 0.3.0 gave to the same tests. */
const earlyTiers: readonly Tier[] = [
  { name: "faults", paths: ["e2e/disk/", "e2e/disk-space", "e2e/failing-disk", "e2e/unwritable-log"] },
  { name: "faults", paths: ["e2e/conservation", "e2e/no-quorum", "e2e/overload", "e2e/stall", "e2e/sdk-storm"] },
  { name: "faults", paths: ["e2e/sdk/frozen-node", "e2e/sdk/leaving-node", "e2e/sdk/pulse", "e2e/sdk/sdk-storm"] },
  { name: "integrations", paths: ["deploy/", "e2e/cli/terminal", "e2e/clients/", "e2e/console/", "e2e/tls"] },
  { name: "e2e", paths: ["e2e/", "sdk/client/endpoints"] },
  { name: "isolated", paths: [""] },
];

/** The release's own table, which tells what kind of test each file has. */
async function tiersOf(root: string): Promise<readonly Tier[]> {
  const table = join(root, "test/tiers.ts");
  if (!existsSync(table)) return earlyTiers;
  const { code } = await transform(readFileSync(table, "utf8"), { loader: "ts" });
  const module = (await import(`data:text/javascript,${encodeURIComponent(code)}`)) as { tiers: readonly Tier[] };
  return module.tiers;
}

function isIn(tierPath: string, path: string): boolean {
  const isFolder = tierPath === "" || tierPath.endsWith("/");
  return isFolder ? path.startsWith(`test/${tierPath}`) : path === `test/${tierPath}.test.ts`;
}

/** @throws Error if the Python that the tests of the releases need is missing */
export function checkPython(): void {
  if (spawnSync(python, ["-c", "import httpx, pydantic, pytest"]).status === 0) return;
  throw new Error(`The Python tests need ${python} on the PATH, with httpx, pydantic and pytest. Install them.`);
}
