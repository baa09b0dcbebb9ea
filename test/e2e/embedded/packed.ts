/**
 * An application that has installed the packed package, as its users do.
 */
import { mkdtempSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { projectDir } from "../../../src/cli/local/project.js";
import { runIn } from "../../deploy/installed.js";

/** @param others further packages of the registry. @returns its folder, which the caller removes */
export async function installPacked(...others: readonly string[]): Promise<string> {
  const app = realpathSync(mkdtempSync(join(tmpdir(), "slct-app-")));
  writeFileSync(join(app, "package.json"), `{ "type": "module", "private": true }`);
  const packed = await runIn(app, "npm", "pack", projectDir, "--ignore-scripts", "--silent");
  const quick = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
  await runIn(app, "npm", "install", ...quick, `./${packed.split("\n").at(-1)}`, ...others);
  return app;
}
