/**
 * Finds the package `slct` on the disk, at run time. A bundler may have moved this code into another file, and the node
 * cannot be bundled with it: it is another process, and has native modules.
 */
import { readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { SlctError } from "../../sdk/values/errors.ts";

export interface Installation {
  readonly release: string;
  /** The program of the node. */
  readonly main: string;
}

/** @throws SlctError `unreachable` */
export function findInstallation(): Installation {
  // Bundlers rewrite the calls of an imported `createRequire`.
  const { createRequire } = process.getBuiltinModule("node:module");
  const ownFile = typeof __filename === "string" ? __filename : (import.meta.url as string | undefined);
  const script = process.argv[1];
  for (const from of [ownFile, script && resolve(script), resolve("package.json")]) {
    try {
      const manifest = createRequire(from ?? "").resolve("slct/package.json");
      const { version } = JSON.parse(readFileSync(manifest, "utf8")) as { version: string };
      return { release: version, main: join(dirname(manifest), "dist/src/embedded/node-main.js") };
    } catch {
      // The next place may have it.
    }
  }
  const advice = "A bundle does not contain the node. Install the package slct in the folder of the bundle.";
  throw new SlctError("unreachable", `embed cannot find the package slct from ${script ?? process.cwd()}. ${advice}`);
}
