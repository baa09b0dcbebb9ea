import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Product } from "../../../tools/released/product.js";
import { Pruner } from "../../../tools/released/pruning.js";

const product = {
  "package.json": JSON.stringify({ exports: { "./sdk": { default: "./dist/sdk/sdk.js" } } }),
  "sdk/sdk.ts": `export { open as connect } from "./inner.js";`,
  "sdk/inner.ts": `export function open() {} export function secret() {} export interface Shape {}`,
};
const imports = `import { open, secret, type Shape } from "../sdk/inner.js";`;
const secret = "secret of sdk/inner.ts";

function release(files: Readonly<Record<string, string>>) {
  const root = mkdtempSync(join(tmpdir(), "slct-pruning-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const [path, text] of Object.entries({ ...product, ...files })) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const source = new Product(root);
  return { source, pruned: new Pruner(root, source).prune("test/a.test.ts") };
}

test("an internal path leads to the export that has the same value", () => {
  const { source } = release({ "test/a.test.ts": "" });
  expect(source.supplierOf("sdk/inner.ts", "open")).toEqual({ kind: "exported", entry: "slct/sdk", name: "connect" });
  expect(source.supplierOf("sdk/inner.ts", "secret")).toEqual({ kind: "internal" });
});

test.each([
  ["an internal name", `test("cut", () => secret());`, secret],
  ["a chain of declarations", `const a = () => b(); const b = () => ({ secret }); test("cut", a);`, secret],
  ["a helper", `import { inside } from "./helper.js"; test.each([1])("cut", inside);`, secret],
  ["a program", `test("cut", () => spawn("dist/test/program.js"));`, secret],
  ["a module of the build", `test("cut", () => spawn("dist/sdk/inner.js"));`, "sdk/inner.ts"],
  ["a hook of its suite", `describe("s", () => { beforeEach(secret); test("cut", open); });`, secret],
  ["a variable of its suite", `describe("s", () => { const a = secret(); test("cut", a); test("b", open); });`, secret],
  ["an address of the machine", `test("cut", () => open("http://127.0.0.1:9/"));`, "127.0.0.1:9"],
])("a test is cut if it needs %s", (_, code, needs) => {
  const { pruned } = release({
    "test/a.test.ts": `${imports} ${code} test("kept", open);`,
    "test/helper.ts": `${imports} export const inside = () => secret();`,
    "test/program.ts": `${imports} secret();`,
  });
  expect(pruned).toMatchObject({ needs: undefined, cutTests: [{ title: "cut", needs }], hasTests: true });
  expect(pruned.text).not.toContain(`"cut"`);
  expect(pruned.text).toContain(`test("kept", open);`);
});

test.each([
  ["a type", `test("kept", () => open() as Shape | typeof secret);`],
  ["a member with an internal name", `test("kept", () => open({ secret: 1 }).secret);`],
  ["a variable that hides an internal name", `test("kept", (secret) => open(secret));`],
  ["the public part of a helper", `import { outside } from "./helper.js"; test("kept", outside);`],
])("a test stays if it only uses %s", (_, code) => {
  const { pruned } = release({
    "test/a.test.ts": `${imports} ${code}`,
    "test/helper.ts": `${imports} export const inside = () => secret(); export const outside = () => open();`,
  });
  expect(pruned).toMatchObject({ needs: undefined, cutTests: [], hasTests: true, usesPackage: true });
});

test("a hook that needs an internal name takes its file with it", () => {
  expect(release({ "test/a.test.ts": `${imports} beforeEach(secret); test("a", open);` }).pruned.needs).toBe(secret);
});

test("a file is the same in two releases only if its helpers are, and it reads no page", () => {
  const hashOf = (helper: string) =>
    release({
      "test/a.test.ts": `import { value } from "./helper.js"; test("a", value);`,
      "test/helper.ts": `export const value = ${helper};`,
    }).pruned.hash;
  expect(hashOf("1")).toBe(hashOf("1"));
  expect(hashOf("1")).not.toBe(hashOf("2"));
  expect(hashOf(`read("page.md")`)).not.toBe(hashOf(`read("page.md")`));
});
