/**
 * The releases whose tests judge today's package, and their files from git.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";

export const commits = {
  "0.1.0": "a870b0ee967e1cf07f63f834a90aeba5cfc9d3b6",
  "0.2.0": "b53a30167313387453d7e678d83c0e321c4fc9fe",
  "0.3.0": "0180a9b50c64b8425b4079f6bf3c26dd0062260d",
  "0.4.0": "322ab9e98c88d7dbc31600dfe775f0cc2af60449",
} as const;

export type Release = keyof typeof commits;

export const releases = Object.keys(commits) as Release[];

/** @throws Error if the clone lacks the commit of the release, as a shallow one does */
export function checkCommit(repository: string, release: Release): void {
  const commit = commits[release];
  const { status } = spawnSync("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: repository });
  if (status === 0) return;
  throw new Error(
    `git finds no commit ${commit} in ${repository}, and the tests of ${release} come from it. ` +
      "Use a clone with the whole history. In a shallow clone, run `git fetch --unshallow`.",
  );
}

/** The folders of today's layout that 0.1.0 and 0.2.0 lack. */
const laterFolders = ["tools", "python/tests"];

/** Writes all files of the release into a new folder. A later folder that the release lacks is created empty. */
export function extract(repository: string, release: Release, folder: string): void {
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, "release.tar");
  execFileSync("git", ["archive", "--output", archive, commits[release]], { cwd: repository });
  execFileSync("tar", ["-xf", archive, "-C", folder]);
  rmSync(archive);
  for (const later of laterFolders) mkdirSync(join(folder, later), { recursive: true });
}
