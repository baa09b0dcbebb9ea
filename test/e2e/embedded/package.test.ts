/** Programs that use `slct/embedded` from the packed package: crashes, races, reloads, bundles and upgrades. */
import { appendFileSync, cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runIn } from "../../deploy/installed.ts";
import { waitFor } from "../harness.ts";
import { endpointOf, isRunning, logged, newProject, start, startsOf, type Program } from "./folders.ts";
import { installPacked } from "./packed.ts";

let app: string;
beforeAll(async () => void (app = await installPacked()), 180_000);
afterAll(() => rmSync(app, { recursive: true, force: true, maxRetries: 5 }));

const imports = {
  esm: `import { embed } from "slct/embedded"; import { worker, workflow } from "slct/sdk";`,
  cjs: `const { embed } = require("slct/embedded"); const { worker, workflow } = require("slct/sdk");`,
};

/** Writes a program. In `body`, `double(n)` completes a run, and `line()` waits until the input ends. */
function write(project: string, body: string, format: keyof typeof imports = "esm"): string {
  const file = join(project, format === "esm" ? "program.mjs" : "program.cjs");
  const source = `${imports[format]}
    const twice = workflow("twice", { version: 1 }, (p, n) => p.step("double", () => 2 * n));
    const quiet = { logger: { debug() {}, info() {}, warn() {}, error() {} } };
    const line = () => new Promise((resolve) => process.stdin.resume().once("end", resolve));
    (async () => {
      const { client, close } = await embed();
      const running = worker({ workflows: [twice], client, stopOn: [], ...quiet });
      const double = async (n) => console.log("result", await (await client.start(twice, n)).result());
      ${body}
      await running.stop();
    })();`;
  writeFileSync(file, source);
  return file;
}

const node = (project: string, ...args: string[]) => start(project, [process.execPath, ...args]);
const outcome = async (program: Program) => [await program.ended, program.output()];

test("one file completes a run, another after kill -9 of the node, and ends by itself; the command finds both", async () => {
  const { project, dir } = newProject(app);
  const program = node(project, write(project, "await double(1); await line(); await double(2);"));
  await program.printed(/result 2/);
  const before = endpointOf(dir);
  process.kill(before.pid, "SIGKILL");
  program.child.stdin.end();

  expect(await outcome(program)).toEqual([0, "result 2\nresult 4\n"]);
  expect(endpointOf(dir)).toMatchObject({ port: before.port, token: before.token });
  expect(startsOf(dir)).toBe(2);
  const listed = await runIn(project, "env", `XDG_CONFIG_HOME=${project}`, "npx", "--no", "slct", "run", "ls");
  expect(listed.match(/twice\/\S+ +completed/g)).toHaveLength(2);
});

test("a program that is killed in a step finds the same node, and completes its run", async () => {
  const { project, dir } = newProject(app);
  const body = `
    const slow = workflow("slow", { version: 1 }, async (p) => {
      await p.step("first", () => console.log("first"));
      return p.step("second", async () => (console.log("second"), await line(), "done"));
    });
    const other = worker({ workflows: [slow], client });
    console.log(await (await client.start(slow, null, { id: "1" })).result());
    await other.stop();`;
  const file = write(project, body);
  const first = node(project, file);
  await first.printed(/second/);
  first.child.kill("SIGKILL");
  const second = node(project, file);
  second.child.stdin.end();

  expect(await outcome(second)).toEqual([0, "second\ndone\n"]);
  expect(startsOf(dir)).toBe(1);
});

test("eight programs that start together make one node, which is gone 15 s after them", async () => {
  const { project, dir } = newProject(app);
  const file = write(project, "await double(4); await line();");
  const programs = Array.from({ length: 8 }, () => node(project, file));
  for (const program of programs) await program.printed(/result 8/, 90_000);
  for (const program of programs) program.child.stdin.end();

  expect(await Promise.all(programs.map(outcome))).toEqual(programs.map(() => [0, "result 8\n"]));
  await waitFor("the node to end", () => !isRunning(endpointOf(dir).pid), 15_000);
  expect(startsOf(dir)).toBe(1);
  expect(logged(dir, "stopping")).toMatchObject([{ reason: "its programs have ended" }]);
  expect(logged(dir, "stopped")).toMatchObject([{ msg: "stopped" }]);
});

test("Ctrl-C reaches only the program, which can still use its node", async () => {
  const { project, dir } = newProject(app);
  const body = `
    const interrupted = new Promise((resolve) => process.once("SIGINT", resolve));
    console.log("handlers", process.listenerCount("SIGINT"), process.listenerCount("SIGTERM"));
    await interrupted;
    await double(3);`;
  const program = node(project, write(project, body));
  await program.printed(/handlers/);
  process.kill(-(program.child.pid ?? NaN), "SIGINT");

  expect(await outcome(program)).toEqual([0, "handlers 1 0\nresult 6\n"]);
  expect([startsOf(dir), logged(dir, "stopping")]).toEqual([1, []]);
});

test("under node --watch, a reload finds the same node", async () => {
  const { project, dir } = newProject(app);
  const file = write(project, "await double(1); await new Promise(() => {});");
  const program = node(project, "--watch", file);
  await program.printed(/result 2/);
  write(project, "await double(5); await new Promise(() => {});");
  await program.printed(/result 10/);

  expect(startsOf(dir)).toBe(1);
});

test("the CommonJS build works where require cannot load ES modules", async () => {
  const { project } = newProject(app);
  const program = node(project, "--no-experimental-require-module", write(project, "await double(6);", "cjs"));
  expect(await outcome(program)).toEqual([0, "result 12\n"]);
});

test.each(["esm", "cjs"] as const)(
  "an esbuild bundle (%s) finds the package, or says that it is missing",
  async (format) => {
    const { project } = newProject(app);
    const name = format === "esm" ? "bundle.mjs" : "bundle.cjs";
    const outfile = join(project, "out", name);
    const entryPoints = [write(project, "await double(7);")];
    const { warnings } = await build({ entryPoints, outfile, format, bundle: true, minify: true, platform: "node" });
    expect(warnings).toEqual([]);
    const elsewhere = newProject();
    expect(await outcome(node(elsewhere.project, outfile))).toEqual([0, "result 14\n"]);

    cpSync(outfile, join(elsewhere.project, name));
    const alone = start(elsewhere.project, [process.execPath, name], { NODE_PATH: "" });
    expect(await outcome(alone)).toEqual([1, expect.stringContaining(": embed cannot find the package slct")]);
  },
);

test("after an upgrade the new program replaces the old node, and the old program continues", async () => {
  const { project, dir } = newProject(app);
  const old = node(project, write(project, "await double(1); await line(); await double(2);"));
  await old.printed(/result 2/);
  const upgraded = join(project, "upgraded");
  const manifest = join(upgraded, "node_modules/slct/package.json");
  cpSync(join(app, "node_modules/slct"), join(upgraded, "node_modules/slct"), { recursive: true });
  writeFileSync(manifest, readFileSync(manifest, "utf8").replace(/"version": "[^"]+"/, `"version": "99.0.0"`));
  const next = node(project, write(upgraded, "await double(3); await line();"));
  await next.printed(/result 6/);
  old.child.stdin.end();

  expect(await outcome(old)).toEqual([0, "result 2\nresult 4\n"]);
  expect(logged(dir, "serving").map(({ version }) => version)).toEqual([expect.stringMatching(/^\d\./), "99.0.0"]);
  expect(logged(dir, "stopped")).toMatchObject([{ msg: "stopped" }]);
});

test("a broken installation gives the cause", async () => {
  const { project, dir } = newProject(app);
  const own = join(project, "node_modules/slct");
  cpSync(join(app, "node_modules/slct"), own, { recursive: true });
  appendFileSync(join(own, "dist/src/node/program.js"), `\nimport "not-installed";`);
  const program = node(project, write(project, ""));

  expect(await outcome(program)).toEqual([
    1,
    expect.stringMatching(/cannot start: Cannot find package 'not-installed'/),
  ]);
  expect(existsSync(join(dir, "identity.json"))).toBe(false);
});
