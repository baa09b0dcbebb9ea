/**
 * What a test needs from the machine: `test.runIf(needs("nginx"))(…)`. No test is skipped for another reason.
 */
import { spawnSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { inject } from "vitest";
import { canMountSmallDisk } from "./e2e/disk/small-disk.ts";

declare module "vitest" {
  interface ProvidedContext {
    /** The names in `SLCT_TEST_WITHOUT`. */
    excused: string[];
    /** `NODE_EXTRA_CA_CERTS`, which the tests do not inherit. */
    authorities: string | undefined;
    /** Vitest runs with `--mode core`, as in `.ci/run` without `--all`. */
    isCore: boolean;
  }
}

/** The needs that are not programs on the `PATH`. */
const abilities: Readonly<Record<string, () => boolean>> = {
  /** To mount a file system in a namespace, as root or as root of a user namespace. */
  unshare: canMountSmallDisk,
  /** To mount a file system that this process sees. */
  mount: () => process.getuid?.() === 0 && canMountSmallDisk(),
  /** To give files to another user, and to run a process as that user. */
  root: () => process.getuid?.() === 0,
  /** A second file system, to which no hard links lead. */
  "/dev/shm": () => existsSync("/dev/shm") && statSync("/dev/shm").dev !== statSync(tmpdir()).dev,
};

/**
 * Call it where tests are declared. It prints each missing tool that `SLCT_TEST_WITHOUT` (a list with commas) excuses.
 *
 * @param tools programs, absolute paths, or the abilities above
 * @returns whether the machine has all of them
 * @throws Error that names the other missing tools, which fails the file
 */
export function needs(...tools: readonly string[]): boolean {
  const excused = inject("excused");
  const missing = tools.filter((tool) => !isThere(tool));
  const names = missing.filter((tool) => !excused.includes(tool)).join();
  if (names !== "") throw new Error(`missing: ${names}. Install it, or skip its tests with SLCT_TEST_WITHOUT=${names}`);
  for (const tool of missing) process.stderr.write(`skipped: tests that need ${tool} (SLCT_TEST_WITHOUT)\n`);
  return missing.length === 0;
}

function isThere(tool: string): boolean {
  const ability = abilities[tool];
  if (ability !== undefined) return ability();
  return tool.startsWith("/") ? existsSync(tool) : spawnSync("/bin/sh", ["-c", `command -v "$0"`, tool]).status === 0;
}
