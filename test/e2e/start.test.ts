/** `npm start`, the first command of the README, with other ports and another directory. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { isReady } from "../../src/cli/local/cluster-status.ts";
import { projectDir } from "../../src/cli/local/project.ts";
import { freeRun, isFree } from "../../src/node/free-ports.ts";
import { waitFor } from "./harness.ts";

test("npm start runs three nodes, and a signal to npm ends them", async () => {
  using data = mkdtempDisposableSync(join(tmpdir(), "slct-start-"));
  const first = await freeRun(3);
  const ports = [first, first + 1, first + 2];
  const flags = ["--port", String(first), "--data", data.path];
  const npm = spawn("npm", ["start", "--", ...flags], { cwd: projectDir, stdio: ["ignore", "pipe", "inherit"] });
  onTestFinished(() => void npm.kill());
  let printed = "";
  npm.stdout.on("data", (piece: Buffer) => (printed += piece.toString()));
  await waitFor("the greeting", () => printed.includes("slct is running"));
  expect(await Promise.all(ports.map((port) => isReady(`http://127.0.0.1:${port}`)))).toEqual([true, true, true]);
  npm.kill();
  // npm may end before the script, which has the same output.
  await once(npm, "close");
  expect(await Promise.all(ports.map((port) => isFree(port)))).toEqual([true, true, true]);
});
