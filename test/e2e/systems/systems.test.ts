/**
 * The branches for macOS and Windows, run on Linux with an injected platform; and npm scripts without `exec`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { freeRun, isFree } from "../../../src/node/free-ports.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { createClient } from "../../../sdk/client.ts";
import { spawnSlct } from "../cli/command.ts";
import { waitFor } from "../harness.ts";

const dir = mkdtempSync(join(tmpdir(), "slct-systems-"));
afterAll(() => rmSync(dir, { recursive: true }));

test.each(["darwin", "win32"])(
  "on %s, slct dev syncs each write, stops cleanly and keeps its data",
  async (PRETEND) => {
    const [port, data, PRETEND_CALLS] = [await freeRun(1), join(dir, PRETEND), join(dir, `${PRETEND}.calls`)];
    const NODE_OPTIONS = `--import "${join(import.meta.dirname, "pretend.ts")}"`;
    const run = (...args: string[]) =>
      spawnSlct(`127.0.0.1:${port}`, args, undefined, { PRETEND, PRETEND_CALLS, NODE_OPTIONS, XDG_CONFIG_HOME: dir });
    const client = createClient(`http://127.0.0.1:${port}`);
    const withNode = async (use: () => Promise<unknown>) => {
      const dev = run("dev", "--data", data, "--port", `${port}`);
      onTestFinished(() => void dev.child.kill("SIGKILL"));
      await waitFor("the node", () => dev.printed.out.includes("slct is running") || dev.child.exitCode !== null);
      expect(dev.printed.err).toBe("");
      await use();
      dev.child.kill("SIGINT");
      expect((await dev).code).toBe(0);
    };
    const calls = (pattern: RegExp) => readFileSync(PRETEND_CALLS, "utf8").match(pattern) ?? [];

    await withNode(() => client.putState("kept", { Data: 1 }));
    const ofLog = calls(/^\w+(?= .*\.seg$)/gm).join(" ");
    expect(ofLog).toMatch(/^write sync( write sync)+$/);
    // A store that was not closed leaves this file.
    expect(existsSync(join(data, "n1/store/unchecked"))).toBe(false);
    if (PRETEND === "darwin") expect(calls(/^sync .*\/store$/gm).length).toBeGreaterThan(2);

    await withNode(async () => {
      expect((await client.getState("kept")).Data).toBe(1);
      await (await client.backup()).pipeTo(new WritableStream());
    });
    expect(calls(/^link /gm).length > 0).toBe(PRETEND === "darwin");
    expect(await run("context", "set", "local", "-e", "a:1")).toMatchObject({ code: 0, err: "" });
  },
);

const { scripts } = JSON.parse(readFileSync(join(projectDir, "package.json"), "utf8")) as {
  scripts: Record<string, string>;
};

test("npm scripts have only what cmd.exe and sh both know", () => {
  const commands = Object.values(scripts).flatMap((script) => script.split(" && "));
  const portable = /^(node|npm|vitest|oxlint|prettier|typedoc|ruff|mypy)( [\w ./:-]+)?$/;
  expect(commands.filter((command) => !portable.test(command))).toEqual([]);
});

test("the nodes of an npm script end with its shell, which is all that npm signals", async () => {
  const port = await freeRun(1);
  const last = scripts["cluster"]?.split(" && ").at(-1);
  // With a further command, no shell replaces itself by the program.
  const line = `${last} --nodes 1 --port ${port} --data "${join(dir, "npm")}"; exit`;
  const shell = spawn("sh", ["-c", line], { cwd: projectDir, stdio: ["ignore", "pipe", "inherit"] });
  await once(shell.stdout, "data");
  shell.kill("SIGTERM");
  await once(shell.stdout.resume(), "close");
  expect(await isFree(port)).toBe(true);
});
