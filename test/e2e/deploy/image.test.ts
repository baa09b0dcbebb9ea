/** Plays the build stage of the Dockerfile without Docker, on exactly the files that .dockerignore admits. */
import { cpSync, mkdtempDisposableSync, readFileSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { projectDir } from "../../../src/cli/local/project.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { background, shipped } from "../../deploy/files.ts";
import { runIn } from "../../deploy/installed.ts";
import { needs } from "../../needs.ts";
import { listFiles } from "../../tidy/sources.ts";
import { waitFor } from "../harness.ts";

function admittedFiles(): string[] {
  const lines = readFileSync(join(projectDir, ".dockerignore"), "utf8").trim().split("\n");
  const [first, ...exceptions] = lines.filter((line) => !line.startsWith("#"));
  expect([first, ...exceptions.filter((line) => !line.startsWith("!"))]).toEqual(["*"]);
  return listFiles(...exceptions.map((line) => line.slice(1)));
}

test.runIf(needs("tar"))("the image builds from the admitted files, and its node serves the console", async () => {
  using root = mkdtempDisposableSync(join(tmpdir(), "slct-image-"));
  const [, stage = ""] = shipped("Dockerfile")
    .replaceAll("\\\n", "")
    .split(/^FROM .*$/m);
  let cwd = root.path;
  for (const [line, word, rest = ""] of stage.matchAll(/^([A-Z]+) (.*)$/gm)) {
    if (word === "WORKDIR") cwd = join(root.path, rest);
    else if (word === "COPY") {
      const wanted = rest.split(" ").slice(0, -1);
      for (const path of admittedFiles().filter((one) => wanted.includes(".") || wanted.includes(one)))
        cpSync(join(projectDir, path), join(cwd, path));
    }
    // The project has installed the same lock file already.
    else if (line === "RUN npm ci --ignore-scripts")
      symlinkSync(join(projectDir, "node_modules"), join(cwd, "node_modules"));
    else if (word === "RUN") await runIn(cwd, "sh", "-c", rest);
    else throw new Error(`this test cannot play the line: ${line}`);
  }

  // The image has the package alone, so it must not find the packages of the build above it.
  const installed = join(root.path, "slct");
  cpSync(cwd, installed, { recursive: true });
  const port = await freeRun(1);
  const kill = background([join(installed, "dist/src/main.js"), "dev", "--port", String(port)], { cwd: root.path });
  const served = () =>
    fetch(`http://127.0.0.1:${port}/console/`).then(
      ({ ok }) => ok,
      () => false,
    );
  await waitFor("the console", served);
  await kill();
});
