/** npm builds the package from a git URL. The test works on a copy of the sources, so it can run with other files. */
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { projectDir } from "../../../src/cli/local/project.ts";
import { needs } from "../../needs.ts";
import { listFiles } from "../../tidy/sources.ts";
import { scratch } from "../../deploy/files.ts";
import { expectModules, runIn } from "../../deploy/installed.ts";

test.runIf(needs("git"))("slct installs from a git URL", { timeout: 600_000 }, async () => {
  const [repository, app] = [scratch(), scratch()];
  for (const path of listFiles("*")) cpSync(join(projectDir, path), join(repository, path));
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.org"];
  for (const args of [["init"], ["add", "."], [...author, "commit", "--message", "all"]])
    await runIn(repository, "git", ...args);
  writeFileSync(join(app, "package.json"), "{}");
  await runIn(app, "npm", "install", "--prefer-offline", `git+${pathToFileURL(repository).href}`);
  await expectModules(app, "slct");
  expect(await runIn(app, "npx", "slct", "--version")).toMatch(/\d\.\d/);
  for (const file of ["dist/sdk/sdk.d.ts", "dist/commonjs/sdk/sdk.d.ts", "dist/console/index.html"])
    expect(existsSync(join(app, "node_modules/slct", file)), file).toBe(true);
});
