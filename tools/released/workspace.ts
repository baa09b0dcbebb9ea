/**
 * Turns the files of a release into a project in which today's package takes the place of the release's product.
 *
 * The product is deleted, so none of its code can answer by accident. Each of its modules that a test imports becomes
 * a small module that only has the names which product.ts allows.
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { build } from "esbuild";
import { program, userFolders, type Product, type Supplier } from "./product.js";
import type { Pruner } from "./pruning.js";

export interface Places {
  /** The files of the release. */
  readonly root: string;
  /** The package to judge. */
  readonly today: string;
  /** The clone, which has the libraries that tests use. */
  readonly repository: string;
}

interface Manifest {
  readonly version: string;
  readonly bin: { readonly slct: string };
  readonly exports: object;
  readonly typesVersions?: object;
}

/** The folders that stay. Some tests run the examples of the manual, or use the files of deploy/. */
const kept = [...userFolders, "docs", "deploy", "python"];

export async function replaceProduct(places: Places, product: Product, pruner: Pruner): Promise<void> {
  const { root, repository } = places;
  symlinkSync(join(repository, "node_modules"), join(root, "node_modules"));
  // Without this setting the compilers drop an import whose names were all cut.
  rewrite(join(root, "tsconfig.json"), (text) => text.replace(`"verbatimModuleSyntax": true,`, ""));
  // The settings of 0.2.0 refer to those of folders that are deleted below.
  rewrite(join(root, "tsconfig.json"), (text) => text.replace(/,\s*"files": \[\],\s*"references": \[[^\]]*\]/, ""));
  for (const [path, { text }] of pruner.modules) writeFileSync(join(root, path), text);
  await buildFacades(root, product, pruner);
  for (const entry of readdirSync(root, { withFileTypes: true })) {
    if (entry.isDirectory() && ![...kept, "facades"].includes(entry.name))
      rmSync(join(root, entry.name), { recursive: true });
  }
  // Tests import the sources of the product, and their programs import its build.
  for (const target of [root, join(root, "dist")]) cpSync(join(root, "facades"), target, { recursive: true });
  rmSync(join(root, "facades"), { recursive: true });
  linkPackage(places);
  linkPython(places);
  await buildPrograms(root);
}

async function buildFacades(root: string, product: Product, pruner: Pruner): Promise<void> {
  const texts = new Map<string, string>();
  for (const [path, names] of pruner.taken) {
    texts.set(path, [...names].map((name) => exportOf(path, name, product.supplierOf(path, name))).join("\n"));
  }
  for (const [path, entry] of product.entries) texts.set(path, `export * from "${entry}";`);
  texts.delete(program);
  const entryPoints = [...texts].map(([path, text]) => {
    const file = join(root, path.replace(/\.ts$/, ".facade.js"));
    writeFileSync(file, text);
    return { in: file, out: path.replace(/\.ts$/, "") };
  });
  await build({
    absWorkingDir: root,
    entryPoints,
    outdir: "facades",
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    logLevel: "silent",
  });
}

function exportOf(path: string, name: string, supplier: Supplier): string {
  const own = `./${path.split("/").at(-1)}`;
  switch (supplier.kind) {
    case "exported":
      return `export { ${supplier.name} as ${name} } from "${supplier.entry}";`;
    case "asked":
      return `export const ${name} = ${supplier.code};`;
    case "launcher":
    case "borrowed":
      return name === "*" ? `export * from "${own}";` : `export { ${name} } from "${own}";`;
    case "internal":
      return "";
  }
}

/** The project keeps the name `slct`, and its exports, types and command lead into today's package. */
function linkPackage({ root, today }: Places): void {
  const { version, bin, exports, typesVersions } = JSON.parse(
    readFileSync(join(today, "package.json"), "utf8"),
  ) as Manifest;
  const intoToday = (_: string, value: unknown) =>
    typeof value === "string" ? value.replace(/^\.\//, "./today/") : value;
  rewrite(join(root, "package.json"), (text) =>
    JSON.stringify({ ...(JSON.parse(text) as object), version, exports, typesVersions }, intoToday, 2),
  );
  symlinkSync(today, join(root, "today"));
  const main = join(root, "dist", program.replace(/\.ts$/, ".js"));
  mkdirSync(dirname(main), { recursive: true });
  symlinkSync(join(today, bin.slct), main);
}

/** Of the release's Python project, only the tests and the settings of pytest stay. */
function linkPython({ root, today }: Places): void {
  const isPackage = (name: string) => !["tests", "pyproject.toml"].includes(name) && !/^[._]/.test(name);
  for (const name of readdirSync(join(root, "python")).filter(isPackage)) {
    rmSync(join(root, "python", name), { recursive: true });
  }
  for (const name of readdirSync(join(today, "python")).filter(isPackage)) {
    symlinkSync(join(today, "python", name), join(root, "python", name));
  }
}

async function buildPrograms(root: string): Promise<void> {
  const entryPoints = userFolders
    .flatMap((folder) => sourcesIn(root, folder))
    .filter((path) => !path.endsWith(".test.ts"));
  await build({
    absWorkingDir: root,
    entryPoints,
    outbase: ".",
    outdir: "dist",
    format: "esm",
    target: "node20",
    sourcemap: true,
  });
}

/** The paths from the root of the TypeScript in a folder, without the frozen files of earlier releases. */
export function sourcesIn(root: string, folder: string): string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .map((name) => `${folder}/${name}`)
    .filter((path) => path.endsWith(".ts") && !path.startsWith("test/released/"))
    .sort();
}

function rewrite(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}
