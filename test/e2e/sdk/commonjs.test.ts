/** The package in a program that uses `require`. Jest cannot load ES modules with it. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const root = join(import.meta.dirname, "../../..");
const flags = process.allowedNodeEnvironmentFlags.has("--no-experimental-require-module")
  ? ["--no-experimental-require-module"]
  : [];

/** Runs a program in the folder of the package, which finds itself there under its name. Gives what it prints, as JSON. */
async function run(program: string): Promise<unknown> {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [...flags, "--input-type=commonjs", "--eval", program],
    { cwd: root },
  );
  return JSON.parse(stdout);
}

test("a process runs, and is tested", async () => {
  const program = `
    const { workflow, Failure } = require("slct/sdk");
    const { createTestCluster } = require("slct/testing");
    const greet = workflow("greet", { version: 1 }, async (p, name) => {
      await p.sleep("1 day");
      throw new Failure(await p.step("greet", () => "Hello " + name));
    });
    (async () => {
      const cluster = createTestCluster();
      cluster.worker({ workflows: [greet] });
      const result = (await cluster.client.start(greet, "you")).result();
      const error = await cluster.complete(result).catch((error) => error);
      const { Count } = await cluster.client.countRuns({ where: 'age > duration("1h")' });
      console.log(JSON.stringify([error instanceof Failure, error.message, Count]));
      await cluster.close();
    })();`;
  expect(await run(program)).toEqual([true, "Hello you", 1]);
});

test("a test can replace an export, as `jest.spyOn` does", async () => {
  const program = `
    const client = require("slct/client");
    client.createClient = () => "replaced";
    console.log(JSON.stringify([require("slct/client").createClient(), client.__esModule]));`;
  expect(await run(program)).toEqual(["replaced", true]);
});

test("errors are the same for import and require", async () => {
  const program = `
    const { Failure, SlctError } = require("slct/sdk");
    class Mine extends Failure {}
    import("slct/client").then((other) => console.log(JSON.stringify({
      copies: other.Failure !== Failure,
      same: [new other.Failure("") instanceof Failure, new SlctError("closed", "") instanceof other.SlctError,
        new Mine("") instanceof other.Failure, new Mine("") instanceof Mine],
      different: [new other.Failure("") instanceof SlctError, new Error("") instanceof Failure,
        new Failure("") instanceof Mine, null instanceof Failure],
    })));`;
  expect(await run(program)).toEqual({
    copies: true,
    same: [true, true, true, true],
    different: [false, false, false, false],
  });
});

test("one program has one copy where Node can load ES modules with require, and finds the service beside it", async () => {
  const program = `
    const main = new URL("../src/main.js", require("url").pathToFileURL(require.resolve("slct/sdk")));
    import("slct/sdk").then((other) =>
      console.log(JSON.stringify([other.Failure === require("slct/sdk").Failure, require("fs").existsSync(main)])));`;
  const args = ["--input-type=commonjs", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
  expect(JSON.parse(stdout)).toEqual(flags.length > 0 ? [true, true] : [false, false]);
});

test("slct/ai loads with require, where Node can load the ES module `ai` with it", async () => {
  const program = `console.log(typeof require("slct/ai").runAgent, typeof require("./dist/commonjs/sdk/ai.js").runAgent)`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=commonjs", "--eval", program], {
    cwd: root,
  });
  expect(stdout.trim()).toBe("function function");
});
