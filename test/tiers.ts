/**
 * Which command runs which test file (CONTRIBUTING.md). Each tier is a project of vitest. A file belongs to the first
 * tier that has its path or its folder.
 */
import { posix } from "node:path";

export interface Tier {
  /** The part before a colon names the npm command. */
  readonly name: string;
  /** Globs below test/, for files or for folders with their subfolders. */
  readonly paths: readonly string[];
  /**
   * - `shared`: in parallel, and many files in one process
   * - `isolated`: in parallel, and a process for each file
   * - `alone`: one file at a time, for tests that measure time or expect that a cluster keeps its leader
   */
  readonly runs: "shared" | "isolated" | "alone";
  /** Nothing in the tier depends on real time, so `.ci/run` gives it only idle cores. */
  readonly onlyComputes?: true;
  /** The aim for the CPU time of all files together, on a core of 2 GHz. */
  readonly budgetSeconds: number;
  readonly fileBudgetSeconds?: number;
}

/** The tests with real processes that every change has to pass. */
const core = [
  "e2e/deploy/packages.test.ts",
  "e2e/sdk/commonjs.test.ts",
  "e2e/sdk/tutorial.test.ts",
  "faults/crash-sites.test.ts",
  "integrations/clients/python-packages.test.ts",
  "integrations/clients/python-workflows.test.ts",
  "migrations/processes",
];
const coreAlone = ["e2e/alone/readme.test.ts", "faults/alone/sdk/sdk-storm.test.ts"];

export const tiers: readonly Tier[] = [
  { name: "check", paths: ["check"], runs: "isolated", onlyComputes: true, budgetSeconds: 120 },
  { name: "core:alone", paths: coreAlone, runs: "alone", budgetSeconds: 80 },
  { name: "core", paths: core, runs: "isolated", budgetSeconds: 450 },
  { name: "e2e:alone", paths: ["e2e/alone"], runs: "alone", budgetSeconds: 150 },
  { name: "e2e", paths: ["e2e"], runs: "isolated", budgetSeconds: 500 },
  { name: "faults:alone", paths: ["faults/alone"], runs: "alone", budgetSeconds: 200 },
  { name: "faults", paths: ["faults", "migrations/rolling"], runs: "isolated", budgetSeconds: 400 },
  { name: "integrations:alone", paths: ["integrations/alone"], runs: "alone", budgetSeconds: 200 },
  { name: "integrations", paths: ["integrations"], runs: "isolated", budgetSeconds: 400 },
  { name: "slow:isolated", paths: ["**/isolated"], runs: "isolated", onlyComputes: true, budgetSeconds: 200 },
  { name: "slow", paths: ["**/slow"], runs: "shared", onlyComputes: true, budgetSeconds: 800 },
  { name: "quick", paths: ["."], runs: "shared", budgetSeconds: 220, fileBudgetSeconds: 2 },
];

/** The globs of the files of a tier, from the root. They also match files of the tiers before it. */
export function globsOf({ paths }: Tier): string[] {
  return paths.map((path) => posix.join("test", path, path.endsWith(".test.ts") ? "" : "**/*.test.ts"));
}
