/** Today's build offers everything that each release did: test/released/README.md says what is recorded of them. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import type ts from "typescript";
import { beforeAll, describe, expect, test } from "vitest";
import { projectDir } from "../../src/cli/local/project.js";
import { compile, programOf } from "../sdk/consumer.js";
import { namesOf, openapiOf, type Names } from "../e2e/compatibility/build.js";
import { routeBreaks, type Document } from "../e2e/compatibility/routes.js";
import { Signatures } from "../e2e/compatibility/signatures.js";

type Files = Record<string, string>;

const released = join(projectDir, "test/released");
const read = (...path: string[]) => readFileSync(join(released, ...path));
const unpack = (...path: string[]): unknown => JSON.parse(String(gunzipSync(read(...path))));
const settings = { module: "nodenext", lib: ["es2023"], types: ["node"] };
const manifest = { "package.json": `{ "type": "module" }` };
const madeBySdk = ["Client", "ProcessContext", "LoopContext", "StepContext", "ActivityContext", "StepCall", "LimitsOf"];
/** The type of 0.1.0 allowed any value here, but its nodes took only null. */
const harmless = ".Spawn.Lock cannot be unknown";
/** Programs of 0.3.0 call this member, and no type is both callable and `true`. `process()` itself takes both. */
const conflicting = /^ProcessOptions\.migrate cannot be (true|false)$/;

/** @param modules for each module of today, the old one among `files` */
function typeBreaks(files: Files, modules: Files): string[] {
  const pairs = Object.entries(modules).map(
    ([today, old], n) => [`pair-${n}.ts`, `import * as old from "${old}"; import * as today from "${today}";`] as const,
  );
  const program = programOf({ ...manifest, ...files, ...Object.fromEntries(pairs) }, settings);
  const signatures = new Signatures(program, madeBySdk);
  return [...new Set(pairs.flatMap(([name]) => signatures.breaks(program.getSourceFile(name) as ts.SourceFile)))];
}

let names: Names;
let today: Document;
beforeAll(async () => {
  names = await namesOf(projectDir);
  today = (await openapiOf(projectDir)) as Document;
});

describe.for(readdirSync(released).filter((name) => /^\d/.test(name)))("release %s", (version) => {
  test("exports, options of a node, commands and npm scripts, with their flags", () => {
    const old = Object.entries(JSON.parse(String(read(version, "names.json"))) as Names);
    const lost = old.flatMap(([owner, all]) =>
      all.filter((one) => !names[owner]?.includes(one)).map((one) => `${owner}: ${one}`),
    );
    expect(lost).toEqual([]);
  });

  test("routes, with their parameters, bodies and responses", () => {
    expect(routeBreaks({ old: unpack(version, "openapi.json.gz") as Document, today })).toEqual([]);
  });

  test("types and signatures", () => {
    const { files, modules } = unpack(version, "declarations.json.gz") as Record<"files" | "modules", Files>;
    expect(typeBreaks(files, modules).filter((one) => !one.endsWith(harmless) && !conflicting.test(one))).toEqual([]);
  });

  test("its programs compile", () => {
    const all = readdirSync(join(released, version, "programs"), { recursive: true, encoding: "utf8" });
    const programs = all.filter((name) => name.endsWith(".ts"));
    const files = Object.fromEntries(programs.map((name) => [name, String(read(version, "programs", name))]));
    expect(compile({ ...manifest, ...files }, settings).errors).toEqual([]);
  });
});

describe("the comparison finds", () => {
  test("what an older API lacks", () => {
    const [old, older] = ["0.2.0", "0.1.0"].map((version) => unpack(version, "openapi.json.gz")) as [
      Document,
      Document,
    ];
    const found = routeBreaks({ old, today: older });
    expect(found).toContain("POST /batch is missing");
    expect(found).toContain("GET /state request.query:order is missing");
    expect(found).toContain("PUT /state/{id} request.body.application/json.schema.Labels is missing");
  });

  test("each kind of change in a signature", () => {
    const files = {
      "old.d.ts": `export type Gone = 1; export function f<T>(a: { b?: 1; c: 1 | 2 }): Promise<{ d: string }>;`,
      "new.d.ts": `export function f(a: { c: 1; e: 1 }, more: 1): Promise<{ d?: string }>;`,
    };
    expect(typeBreaks(files, { "./new.js": "./old.js" }).sort()).toEqual([
      ...["Gone is missing", "f needs more arguments", "f takes other type arguments", "f().d can be undefined"],
      ...["f(a).b is missing", "f(a).c cannot be 2", "f(a).e is required"],
    ]);
  });
});
