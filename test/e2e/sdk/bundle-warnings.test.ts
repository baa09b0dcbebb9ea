/** A worker in a bundle warns of an outer variable, or says that it cannot look for one. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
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
  setInterval(() => {}, 1000);
  worker({ workflows: [sum], client, warn: (text) => process.stdout.write(text, () => process.exit()) });
`;

test.concurrent.for([
  ["esm", true, "is changed in a step"],
  ["cjs", false, "cannot look for outer variables"],
] as const)(
  "a minified bundle as %s, with the package beside it: %s",
  async ([format, isInstalled, warning], context) => {
    const folder = mkdtempSync(join(tmpdir(), "slct-bundle-"));
    context.onTestFinished(() => rmSync(folder, { recursive: true }));
    mkdirSync(join(folder, "node_modules"));
    if (isInstalled) symlinkSync(root, join(folder, "node_modules/slct"));
    const outfile = join(folder, format === "esm" ? "main.mjs" : "main.cjs");
    await build({
      stdin: { contents, resolveDir: root },
      outfile,
      format,
      bundle: true,
      minify: true,
      platform: "node",
    });
    // The test runner may name its own packages in `NODE_PATH`.
    const { stdout } = await promisify(execFile)(process.execPath, [outfile], { env: {} });
    expect(stdout).toContain(warning);
  },
);
