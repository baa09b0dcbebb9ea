/**
 * Which command runs which test file (CONTRIBUTING.md). Each tier is a project of vitest. The folder of a file decides:
 * the file belongs to the first tier whose pattern matches it.
 */
import { posix } from "node:path";

export interface Tier {
  /** The part before a colon names the npm command. */
  readonly name: string;
  /** A glob for the folders of the tier, below test/. Their subfolders belong to it too. */
  readonly folders: string;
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

export const tiers: readonly Tier[] = [
  { name: "check", folders: "check", runs: "isolated", onlyComputes: true, budgetSeconds: 150 },
  { name: "e2e:alone", folders: "e2e/alone", runs: "alone", budgetSeconds: 300 },
  { name: "e2e", folders: "e2e", runs: "isolated", budgetSeconds: 600 },
  { name: "faults:alone", folders: "faults/alone", runs: "alone", budgetSeconds: 300 },
  { name: "faults", folders: "faults", runs: "isolated", budgetSeconds: 300 },
  { name: "integrations:alone", folders: "integrations/alone", runs: "alone", budgetSeconds: 200 },
  { name: "integrations", folders: "integrations", runs: "isolated", budgetSeconds: 400 },
  { name: "slow:isolated", folders: "**/isolated", runs: "isolated", onlyComputes: true, budgetSeconds: 300 },
  { name: "slow", folders: "**/slow", runs: "shared", onlyComputes: true, budgetSeconds: 900 },
  { name: "quick", folders: ".", runs: "shared", budgetSeconds: 220, fileBudgetSeconds: 2 },
];

/** The glob of the files of a tier, from the root. It also matches files of the tiers before it. */
export function globOf({ folders }: Tier): string {
  return posix.join("test", folders, "**/*.test.ts");
}
