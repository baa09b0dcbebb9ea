/** `slct/embedded` in Next.js, with the two files that docs/embedded.md shows and no configuration. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { start, startsOf } from "../../e2e/embedded/folders.ts";
import { installPacked } from "../../e2e/embedded/packed.ts";
import { waitFor } from "../../e2e/harness.ts";

let app: string;
const route = "app/double/route.js";
const next = (...args: string[]) =>
  start(app, [process.execPath, "node_modules/next/dist/bin/next", ...args], {
    NEXT_TELEMETRY_DISABLED: "1",
    NODE_ENV: undefined,
  });

beforeAll(async () => {
  app = await installPacked("next@16", "react@19", "react-dom@19");
  const page = readFileSync(join(projectDir, "docs/embedded.md"), "utf8");
  for (const [, name = "", source = ""] of page.matchAll(/```js\n\/\/ (\S+\.js)\n([^]*?)```/g)) {
    mkdirSync(dirname(join(app, name)), { recursive: true });
    writeFileSync(join(app, name), source);
  }
}, 300_000);
afterAll(() => rmSync(app, { recursive: true, force: true, maxRetries: 5 }));

async function serve(command: string): Promise<() => Promise<string>> {
  const port = String(await freeRun(1));
  const server = next(command, "--hostname", "127.0.0.1", "--port", port);
  await server.printed(/Ready in/, 90_000);
  return async () => (await fetch(`http://127.0.0.1:${port}/double?n=21`, { method: "POST" })).text();
}

test("next build starts no node and has no warning, and next start completes a run", async () => {
  const build = next("build");
  expect([await build.ended, build.output()]).toEqual([0, expect.not.stringMatching(/warning/i)]);
  expect(startsOf(join(app, ".slct-data"))).toBeUndefined();

  expect(await (await serve("start"))()).toBe('{"result":42}');
});

test("next dev keeps its node over a hot reload", async () => {
  const post = await serve("dev");
  expect(await post()).toBe('{"result":42}');
  const starts = startsOf(join(app, ".slct-data"));
  writeFileSync(join(app, route), readFileSync(join(app, route), "utf8").replace("{ result:", "{ reloaded:"));

  await waitFor("the reload", async () => (await post()) === '{"reloaded":42}', 90_000);
  expect(startsOf(join(app, ".slct-data"))).toBe(starts);
});
