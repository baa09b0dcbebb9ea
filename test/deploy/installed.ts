/**
 * Runs programs in a folder that has installed one of the packages.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, inject } from "vitest";
import { builtFile, projectDir } from "../../src/cli/local/project.ts";
import { run } from "./files.ts";

/** All tests install the files of `npm run packages`, so the project is packed only once. */
export function packedFile(name: string): string {
  const { version } = JSON.parse(readFileSync(join(projectDir, "package.json"), "utf8")) as { version: string };
  const file = builtFile(`packages/${name}-${version}.tgz`);
  if (!existsSync(file)) throw new Error(`${file} is missing. Run this first: npm run packages`);
  return file;
}

/** @returns what the program prints */
export async function runIn(cwd: string, program: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: inject("authorities") };
  const { stdout } = await run(program, args, { cwd, env });
  return stdout.trim();
}

/** Checks that a program in the folder `app` can import and require the package `name`. */
export async function expectModules(app: string, name: string): Promise<void> {
  const imported = `console.log(typeof (await import("${name}/client")).createClient, typeof (await import("${name}/sdk")).worker)`;
  const required = `console.log(typeof require("${name}/client").createClient, typeof require("${name}/sdk").worker)`;
  expect(await runIn(app, process.execPath, "--input-type=module", "--eval", imported)).toBe("function function");
  expect(await runIn(app, process.execPath, "--input-type=commonjs", "--eval", required)).toBe("function function");
  // Jest and older versions of Node.js cannot require ES modules, and get the CommonJS build.
  const older = ["--no-experimental-require-module", "--input-type=commonjs", "--eval", required];
  expect(await runIn(app, process.execPath, ...older)).toBe("function function");
}
