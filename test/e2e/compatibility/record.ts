/**
 * Records the interface of a release in its folder of test/released, from a checkout that is built:
 *
 *     node dist/test/e2e/compatibility/record.js 0.2.0 ../released
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { gzipSync } from "node:zlib";
import type { Example } from "../../../examples/run.js";
import { projectDir } from "../../../src/cli/local/project.js";
import type * as testing from "../../../src/testing/testing.js";
import { demosOf, load, modulesOf, namesOf, openapiOf, play } from "./build.js";

const [version = "", checkout = ""] = process.argv.slice(2);
const root = resolve(checkout);
const write = (name: string, data: string | Buffer) =>
  writeFileSync(join(projectDir, "test/released", version, name), data);
const pack = (value: unknown) => gzipSync(JSON.stringify(value), { level: 9 });

/** JSON with one line for each member. */
function inLines(value: object): string {
  const lines = Object.entries(value).map((pair) => pair.map((part) => JSON.stringify(part)).join(": "));
  return `{\n${lines.join(",\n")}\n}\n`;
}

write("names.json", inLines(await namesOf(root)));
write("openapi.json.gz", pack(await openapiOf(root)));

const modules = modulesOf(root);
const paths = readdirSync(join(root, "dist"), { recursive: true, encoding: "utf8" }).map((path) => `dist/${path}`);
const files = paths
  .filter((path) => path.endsWith(".d.ts"))
  .map((path) => [path, readFileSync(join(root, path), "utf8")] as const);
write("declarations.json.gz", pack({ modules, files: Object.fromEntries(files) }));

const kit = (await load(root, modules["slct/testing"] ?? "")) as typeof testing;
const printed: Record<string, string[]> = {};
// The sieve needs a real node.
for (const name of demosOf(root).filter((one) => one !== "sieve"))
  printed[name] = await play(kit, (await load(root, `dist/examples/${name}.js`)) as Example);
write("printed.json", inLines(printed));
