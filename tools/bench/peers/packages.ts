/** The npm packages of a peer. They are installed on demand, into a folder outside the project. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

/** @throws Error when npm cannot install them */
export function install(home: string, versions: Readonly<Record<string, string>>): void {
  if (Object.keys(versions).every((name) => existsSync(join(home, "node_modules", name)))) return;
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, "package.json"), JSON.stringify({ private: true, dependencies: versions }));
  process.stderr.write(`installing ${Object.keys(versions).join(", ")} into ${home}\n`);
  const flags = ["--no-audit", "--no-fund", "--ignore-scripts"];
  execFileSync("npm", ["install", ...flags], { cwd: home, stdio: ["ignore", "ignore", "inherit"] });
}

/** Loads the packages that are installed in `home`. */
export function packagesIn(home: string): (name: string) => unknown {
  return createRequire(join(home, "package.json"));
}
