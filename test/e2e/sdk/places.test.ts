/**
 * The lines of the user's code that the SDK names, in a built program and in a bundle.
 */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build, type BuildOptions } from "esbuild";
import { expect, test } from "vitest";

const root = join(import.meta.dirname, "../../..");
const program = `
  import { createTestCluster } from "slct/testing";
  import { replay } from "slct/sdk";
  import { order } from "./dist/examples/order.js";
  const cluster = createTestCluster();
  const { id } = await cluster.client.start(order, { id: "17", total: 30 });
  const { trace } = await replay(order, await cluster.client.getState(id));
  const { error } = await replay({ ...order, run: (p, input) => order.run(p, null) }, await cluster.client.getState(id));
  console.log(trace[0].place, error.message.split("\\n")[0]);
  await cluster.close();
`;

test.each([
  ["the line of the source", []],
  ["the same line if Node.js has applied the source map", ["--enable-source-maps"]],
])("%s", async (_, flags) => {
  const args = [...flags, "--input-type=module", "--eval", program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
  const line = "order\\.ts:\\d+";
  expect(stdout).toMatch(new RegExp(`^${line} its code threw TypeError: .* \\(${line}\\)\\n$`));
});

const shop = `import { utimesSync } from "node:fs";
import { writeThrown } from ${JSON.stringify(join(root, "dist/sdk/values/frames.js"))};
import { durationMs } from ${JSON.stringify(join(root, "dist/sdk/values/duration.js"))};
interface Order { readonly wait: string }
if (process.argv[2] === "rebuilt") utimesSync(process.argv[1], new Date(), new Date());
try {
  durationMs(({ wait: "soon" } as Order).wait);
} catch (error) {
  console.log(JSON.stringify(writeThrown(error).frames));
}`;

test.for<[string, BuildOptions, string[], RegExp]>([
  ["with a map beside it", { sourcemap: true }, [], /^\["shop\.ts:7:3"\]/],
  ["that is minified, with the map in it", { sourcemap: "inline", minify: true }, [], /^\["shop\.ts:7:3"\]/],
  ["without a map", {}, [], /"out\/shop\.mjs:\d+:3"\]/],
  ["that was built again while it ran", { sourcemap: true }, ["rebuilt"], /"out\/shop\.mjs:\d+:3"\]/],
])("the frames of a bundle %s", async ([, options, args, expected], { onTestFinished }) => {
  const cwd = await mkdtemp(join(tmpdir(), "slct-places-"));
  onTestFinished(() => rm(cwd, { recursive: true }));
  await writeFile(join(cwd, "shop.ts"), shop);
  const files = { absWorkingDir: cwd, entryPoints: ["shop.ts"], outfile: "out/shop.mjs" };
  await build({ ...files, bundle: true, platform: "node", format: "esm", ...options });
  const { stdout } = await promisify(execFile)(process.execPath, [files.outfile, ...args], { cwd });
  expect(stdout).toMatch(expected);
});
