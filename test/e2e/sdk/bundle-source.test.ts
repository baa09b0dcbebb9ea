/** A worker in a bundle refuses the change of an outer variable, with no package beside it. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { expect, test } from "vitest";

const root = join(import.meta.dirname, "../../..");
const contents = `
  import { createClient } from "./dist/sdk/client.js";
  import { worker, workflow } from "./dist/sdk/sdk.js";
  const sum = workflow("sum", { version: 1 }, async (p) => {
    let total = 0;
    await p.step("add", () => void (total += 5));
    return total;
  });
  const client = createClient({ endpoints: "http://memory", fetch: () => new Promise(() => {}) });
  worker({ workflows: [sum], client });
  process.exit();
`;

test.concurrent.for(["esm", "cjs"] as const)("a minified bundle as %s", async (format, context) => {
  const folder = mkdtempSync(join(tmpdir(), "slct-bundle-"));
  context.onTestFinished(() => rmSync(folder, { recursive: true }));
  const outfile = join(folder, format === "esm" ? "main.mjs" : "main.cjs");
  await build({ stdin: { contents, resolveDir: root }, outfile, format, bundle: true, minify: true, platform: "node" });
  // The test runner may name its own packages in `NODE_PATH`.
  const { stderr } = await promisify(execFile)(process.execPath, [outfile], { env: {} }).catch(
    (error: { stderr: string }) => error,
  );
  expect(stderr).toMatch(/: workflow sum: "\w+" is changed in a step/);
});
