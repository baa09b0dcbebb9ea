/**
 * The package of the previous release, for tests of upgrades, the ledger and the guard of the benchmark.
 * test/migrations/recorder/freeze.ts writes its archive.
 */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { projectDir } from "../src/cli/local/project.ts";

export const previousArchive = join(projectDir, "test/migrations/previous.tar.gz");

/** The folder of the package, which the first call unpacks. Below node_modules/, it finds the libraries of the project. */
export function previousDir(): string {
  const dir = join(projectDir, "node_modules/.cache/previous-release", hash("sha1", readFileSync(previousArchive)));
  if (existsSync(dir)) return dir;
  mkdirSync(dirname(dir), { recursive: true });
  // Several processes may get here at once. Each unpacks its own copy, and the first rename wins.
  using own = mkdtempDisposableSync(`${dir}-`);
  execFileSync("tar", ["-xzf", previousArchive, "--no-same-owner", "-C", own.path]);
  try {
    renameSync(own.path, dir);
  } catch (error) {
    if (!existsSync(dir)) throw error;
  }
  return dir;
}

/** The exports of these modules of a built package, such as `sdk/sdk`, in one object. */
export async function importBuilt<T>(dir: string, ...modules: readonly string[]): Promise<T> {
  const urls = modules.map((name) => pathToFileURL(join(dir, "dist", `${name}.js`)).href);
  return Object.assign({}, ...(await Promise.all(urls.map((url) => import(url) as Promise<object>)))) as T;
}

/** Its workflows, schedules and client. */
export function previousSdk<T>(): Promise<T> {
  return importBuilt(previousDir(), "sdk/sdk", "sdk/client", "sdk/schedules");
}
