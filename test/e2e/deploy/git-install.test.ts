/** npm builds the package from a git URL. The test works on a copy of the sources, so it can run with other files. */
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { projectDir } from "../../../src/cli/local/project.ts";
import { needs } from "../../needs.ts";
import { listFiles } from "../../tidy/sources.ts";
import { scratch } from "../../deploy/files.ts";
import { expectModules, runIn } from "../../deploy/installed.ts";

test.runIf(needs("git", "bash"))("the manual installs slct from git", { timeout: 600_000 }, async () => {
  const [repository, app] = [scratch(), scratch()];
  for (const path of listFiles("*")) cpSync(join(projectDir, path), join(repository, path));
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.org"];
  for (const args of [["init"], ["add", "."], [...author, "commit", "--message", "all"]])
    await runIn(repository, "git", ...args);
  writeFileSync(join(app, "package.json"), "{}");
  const page = readFileSync(join(projectDir, "docs/install.md"), "utf8");
  const [, commands = ""] = /### From git[^]*?```sh\n([^]*?)```/.exec(page) ?? [];
  // The npm of Node.js 26 is older, and would allow git without the page's setting.
  const tools = scratch();
  await runIn(tools, "npm", "install", "--prefer-offline", "--prefix", tools, "npm@12");
  const settings = `export npm_config_prefer_offline=true PATH="${join(tools, "node_modules/.bin")}:$PATH"`;
  await runIn(app, "bash", "-ec", `${settings}\n${commands.replace("URL", pathToFileURL(repository).href)}`);
  const couriers = "node_modules/slct/dist/examples/couriers.js";
  expect(await runIn(app, process.execPath, couriers)).toBe("van-7 delivers a piano\nsent by van");
  await expectModules(app, "slct");
  expect(await runIn(app, "npx", "slct", "--version")).toMatch(/\d\.\d/);
  for (const file of ["dist/sdk/sdk.d.ts", "dist/commonjs/sdk/sdk.d.ts", "dist/console/index.html"])
    expect(existsSync(join(app, "node_modules/slct", file)), file).toBe(true);
});
