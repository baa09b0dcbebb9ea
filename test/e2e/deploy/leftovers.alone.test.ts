/** What an older build has left in dist/ does not get into a package. The test writes into the build, so it runs alone. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { builtFile, projectDir } from "../../../src/cli/local/project.ts";
import { runIn } from "../../deploy/installed.ts";

test("the build removes the output of a source file that was deleted", async () => {
  const orphans = ["js", "d.ts"].map((ending) => builtFile(`sdk/client/orphan.${ending}`));
  for (const file of orphans) writeFileSync(file, "");
  await runIn(projectDir, process.execPath, "scripts/build.ts");
  expect(orphans.filter((file) => existsSync(file))).toEqual([]);
});

test("the package takes from dist/ only the folders that today's build writes", () => {
  const { files } = JSON.parse(readFileSync(join(projectDir, "package.json"), "utf8")) as { files: string[] };
  const sources = files.filter((path) => path.startsWith("dist")).map((path) => path.replace("dist/", ""));
  expect(sources).toContain("sdk");
  expect(sources.filter((folder) => folder === "dist" || !existsSync(join(projectDir, folder)))).toEqual(["commonjs"]);
});
