/** Both packages as their users install them: in empty folders, with nothing of this repository beside them. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { waitFor } from "../harness.ts";
import { run } from "../../deploy/files.ts";
import { expectModules, packedFile, runIn } from "../../deploy/installed.ts";

const names = ["slct", "slct-sdk"];
const dir = mkdtempSync(join(tmpdir(), "slct-packages-"));
const inApp = (name: string, program: string, ...args: string[]) => runIn(join(dir, name), program, ...args);

beforeAll(async () => {
  const install = async (name: string) => {
    mkdirSync(join(dir, name));
    writeFileSync(join(dir, name, "package.json"), `{ "type": "module" }`);
    await inApp(name, "npm", "install", "--prefer-offline", "--ignore-scripts", packedFile(name));
  };
  await Promise.all(names.map(install));
}, 180_000);
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const installed = (name: string) =>
  readdirSync(join(dir, name, "node_modules", name), { recursive: true, encoding: "utf8" });

test("slct has the manual and the production files, and no tests", () => {
  expect(installed("slct")).toEqual(
    expect.arrayContaining(["docs/production.md", "deploy/slct.service", "dist/examples/hello.js"]),
  );
  expect(installed("slct").filter((file) => /(^|\/)(test|sim|chaos)\//.test(file))).toEqual([]);
});

test("slct-sdk has no service, and depends only on a parser of JavaScript", () => {
  const manifest = readFileSync(join(dir, "slct-sdk/node_modules/slct-sdk/package.json"), "utf8");
  expect(Object.keys((JSON.parse(manifest) as { dependencies: object }).dependencies)).toEqual([
    "acorn",
    "eslint-scope",
  ]);
  expect(installed("slct-sdk").filter((file) => /\/(cli|cluster|raft|select)\//.test(file))).toEqual([]);
});

test.each(names)("import and require find the same modules of %s", (name) => expectModules(join(dir, name), name));

test.concurrent("programs compile as ES modules and as CommonJS, with the declarations of both packages", async () => {
  const program = (name: string) => `
    import { createClient } from "${name}/client";
    import { workflow, serve, worker } from "${name}/sdk";
    const double = workflow("double", { version: 1 }, (p, n: number) => p.step("double", () => 2 * n));
    export const handler = serve({ workflows: [double], secrets: [] });
    export const running = worker({ workflows: [double], endpoints: [] });
    const client = createClient("http://127.0.0.1:8081");
    export const result: Promise<number> = client.start(double, 1).then((run) => run.result());
  `;
  const files = names.flatMap((name) => ["mts", "cts"].map((ending) => join(dir, name, `program.${ending}`)));
  const embedding = `
    import { embed } from "slct/embedded";
    export const token: Promise<string> = embed({ port: 1, client: { namespace: "a" } }).then(({ token }) => token);
    // @ts-expect-error An embedded node has no such option.
    void embed({ host: "0.0.0.0" });
  `;
  for (const file of files) {
    const name = basename(dirname(file));
    writeFileSync(file, program(name) + (name === "slct" ? embedding : ""));
  }
  const options = ["--strict", "--noEmit", "--module", "nodenext", "--target", "es2023", "--lib", "es2023,dom"];
  const tsc = join(projectDir, "node_modules/typescript/bin/tsc");
  const printed = run(process.execPath, [tsc, ...options, ...files], { cwd: dir }).catch((error: unknown) => error);
  expect(await printed).toMatchObject({ stdout: "" });
});

test.concurrent("slct dev runs from the package, the lines that it prints work, and slct-sdk talks to it", async () => {
  const port = String(await freeRun(1));
  const dev = spawn("node_modules/.bin/slct", ["dev", "--port", port], { cwd: join(dir, "slct") });
  const ended = once(dev, "exit");
  let printed = "";
  dev.stdout.on("data", (piece: Buffer) => (printed += piece.toString()));
  try {
    const lines = await waitFor("the lines to copy", () => printed.match(/(?<=^ +(npx )?)slct .+$/gm) ?? undefined);
    expect(lines).toHaveLength(6);
    expect(await inApp("slct", "npx", "--call", lines.join(" && "))).toContain('{"n":1}');
    const program = `
      import { createClient } from "slct-sdk/client";
      const client = createClient("http://127.0.0.1:${port}");
      console.log((await client.putState("a", {})).Status);`;
    expect(await inApp("slct-sdk", process.execPath, "--input-type=module", "--eval", program)).toBe("done");
  } finally {
    dev.kill();
  }
  expect(await ended).toEqual([0, null]);
});

test.each(["slct", "slct-sdk"])("the lint rule loads from %s, without ESLint", async (name) => {
  const program = `console.log(Object.keys(require("${name}/eslint").recommended.plugins.slct.rules).join())`;
  expect(await inApp(name, process.execPath, "--eval", program)).toBe("no-lost-change");
});

test.each(["slct", "slct-sdk"])("%s does not install `ai`, and only its module ai misses it", async (name) => {
  const program = `await import("${name}/ai").catch((error) => console.log(error.message))`;
  expect(await inApp(name, process.execPath, "--input-type=module", "--eval", program)).toContain("package 'ai'");
});

test("slct/testing runs a process that was defined with slct-sdk", async () => {
  const program = `
    import { createTestCluster } from "slct/testing";
    import { workflow } from "../slct-sdk/node_modules/slct-sdk/dist/sdk/sdk.js";
    const double = workflow("double", { version: 1 }, (p, n) => p.step("double", () => 2 * n));
    const cluster = createTestCluster();
    cluster.worker({ workflows: [double] });
    console.log(String(await cluster.complete((await cluster.client.start(double, 21)).result())));
    await cluster.close();`;
  expect(await inApp("slct", process.execPath, "--input-type=module", "--eval", program)).toBe("42");
});
