/**
 * An application that has installed the packed package, as its users do.
 */
import { mkdtempSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { packedFile, runIn } from "../../deploy/installed.ts";

/** @param others further packages of the registry. @returns its folder, which the caller removes */
export async function installPacked(...others: readonly string[]): Promise<string> {
  const app = realpathSync(mkdtempSync(join(tmpdir(), "slct-app-")));
  writeFileSync(join(app, "package.json"), `{ "type": "module", "private": true }`);
  const quick = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
  await runIn(app, "npm", "install", ...quick, packedFile("slct"), ...others);
  return app;
}
