/**
 * Builds the product into dist/, and the SDK also as CommonJS into dist/commonjs/. It checks no types: `npm run types` does.
 * Scripts, tools and tests run from their source, and are not built.
 */
import { execFile } from "node:child_process";
import {
  chmodSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix, relative, sep } from "node:path";
import { promisify } from "node:util";
import { build, type BuildOptions, type Plugin } from "esbuild";
import { buildUnlessCurrent } from "./build-stamp.ts";
import { builtPath, bundleFolder, planSdkBundles } from "./sdk-bundles.ts";

const root = join(import.meta.dirname, "..");
const product = [
  "api",
  "cluster",
  "login",
  "migrations",
  "protocol",
  "raft",
  "runs",
  "sdk",
  "select",
  "src",
  "examples",
];
const commonjs = "dist/commonjs";

/** Besides the product, these decide what the build writes. */
const otherInputs = ["package.json", "package-lock.json", "tsconfig.json", "tsconfig.declarations.json"];

/** esbuild exports getters, which `jest.spyOn` cannot replace. */
const footer = { js: `module.exports = Object.defineProperty({ ...module.exports }, "__esModule", { value: true });` };

const define = { "import.meta.url": "undefined" };

const modules = { format: "esm", outdir: "dist", sourcemap: true } as const;

/** A bundle shares the state of these with src/main.ts and the chaos tool. */
const shared = ["src/node/signals.ts", "cluster/failpoint.ts"];

/** These programs are bundled, because loading 400 modules one by one takes a third of a node's start, and most of a command. */
const programs: readonly Program[] = [
  { entry: "src/node/program.ts", unbundled: shared, splitting: false },
  {
    entry: "src/cli/main.ts",
    // These execute workflows, and the SDK tells its own frames from those of a workflow by their files.
    unbundled: [
      ...shared,
      "sdk/sdk.ts",
      "src/host/program.ts",
      "src/cli/local/demo.ts",
      "src/testing/server/server.ts",
    ],
    splitting: true,
  },
];

interface Program {
  readonly entry: string;
  readonly unbundled: readonly string[];
  /** The code that the program imports on demand goes into chunks next to it. */
  readonly splitting: boolean;
}

const chunkPrefix = "chunk-";

/** The node checks requests with the schemas in this file. */
const openapi = "api/openapi.json";

/**
 * These packages have no CommonJS, and Jest cannot require their modules. So dist/commonjs/ gets a copy of each, with its
 * licence and the exports of these paths.
 */
const copied = [
  { name: "jose", licence: "LICENSE.md", paths: [""] },
  { name: "oauth4webapi", licence: "LICENSE.md", paths: [""] },
  { name: "@marcbachmann/cel-js", licence: "LICENSE", paths: ["", "/evaluator"] },
];

await buildUnlessCurrent({
  root,
  inputs: () => [...[...product, "console", "scripts"].flatMap(filesIn), ...otherInputs],
  outputs: () => [...product, "console", "commonjs"].flatMap((folder) => filesIn(`dist/${folder}`)),
  run: buildAll,
});

async function buildAll(): Promise<void> {
  for (const folder of product) for (const outDir of ["dist", commonjs]) removeOrphans(outDir, folder);
  const sdk = await planSdkBundles(root);
  const isBundled = (path: string) => sdk.stubs.has(path) || programs.some(({ entry }) => entry === path);
  const unbundled = product.flatMap(sourcesIn).filter((path) => !isBundled(path));
  const asCommonjs = { format: "cjs", outdir: commonjs, footer, define } as const;
  await Promise.all([
    declare(),
    transpile(unbundled, modules),
    ...sdk.builds.map((options) => transpile([], { ...options, format: "esm", sourcemap: true })),
    ...programs.map(bundle),
    sdkSources().then((sources) => transpile(sources, asCommonjs, withCopies)),
    ...copied.map(copyPackage),
    promisify(execFile)(process.execPath, [join(root, "console/build.mjs")]),
  ]);
  for (const [source, text] of sdk.stubs) {
    writeIfChanged(join(root, builtPath(source)), Buffer.from(text));
    rmSync(join(root, `${builtPath(source)}.map`), { force: true });
  }
  for (const outDir of ["dist", commonjs])
    writeIfChanged(join(root, outDir, openapi), readFileSync(join(root, openapi)));
  writeIfChanged(join(root, commonjs, "package.json"), Buffer.from(JSON.stringify({ type: "commonjs" })));
  // npx does this only the first time in a folder, so a new clone at the same place could not run `npx slct`.
  chmodSync(join(root, "dist/src/main.js"), 0o755);
}

/** Paths from the root, with `/`. */
function filesIn(folder: string): string[] {
  if (!existsSync(join(root, folder))) return [];
  const names = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" });
  return names.map((name) => posix.join(folder, ...name.split(sep)));
}

/** The frozen engines of migrations/ are JavaScript. */
function sourcesIn(folder: string): string[] {
  return filesIn(folder).filter(
    (path) => /(?<!\.d)\.ts$|^migrations\/.+\.js$/.test(path) && !path.endsWith(".test.ts"),
  );
}

/** The SDK and all that it imports, which includes the engine for `slct/testing`. */
async function sdkSources(): Promise<string[]> {
  const modules = sourcesIn("sdk").filter((path) => posix.dirname(path) === "sdk");
  const entryPoints = [...modules, "sdk/ai/chat.ts", "src/embedded/embed.ts", "src/testing/testing.ts"];
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints,
    outdir: "dist",
    platform: "node",
    format: "esm",
    packages: "external",
    bundle: true,
    splitting: true,
    metafile: true,
    write: false,
  });
  return Object.keys(metafile.inputs).filter((path) => path !== openapi);
}

async function bundle(program: Program): Promise<void> {
  const { entry, splitting } = program;
  const folder = posix.dirname(entry);
  const chunks = { splitting, chunkNames: `${folder}/${chunkPrefix}[hash]` };
  const plugins = [inPlace(program)];
  const written = await transpile([entry], { ...modules, ...chunks, bundle: true, packages: "external", plugins });
  const stale = filesIn(`dist/${folder}`).filter((path) => isChunk(path) && !written.includes(join(root, path)));
  for (const path of stale) rmSync(join(root, path), { force: true });
}

function isChunk(path: string): boolean {
  return posix.basename(path).startsWith(chunkPrefix);
}

/** @returns the absolute paths of the output */
async function transpile(
  entryPoints: string[],
  options: BuildOptions,
  edit = (text: string, _path: string) => text,
): Promise<string[]> {
  const { outputFiles } = await build({
    ...options,
    absWorkingDir: root,
    entryPoints,
    outbase: ".",
    platform: "node",
    target: "node26",
    write: false,
  });
  for (const { path, text } of outputFiles)
    writeIfChanged(path, Buffer.from(edit(path.endsWith(".js") ? withBuiltEndings(text) : text, path)));
  return outputFiles.map(({ path }) => path);
}

/** Both endings have one length, so the source maps stay right. */
function withBuiltEndings(text: string): string {
  return text.replace(/((?:from |import |import\(|require\()"\.\.?\/[^"]*)\.ts"/g, '$1.js"');
}

function copyOf(name: string): string {
  return join(root, commonjs, "packages", `${posix.basename(name)}.js`);
}

async function copyPackage({ name, licence, paths }: (typeof copied)[number]): Promise<void> {
  const { outputFiles } = await build({
    stdin: { contents: paths.map((path) => `export * from "${name}${path}";`).join(""), resolveDir: root },
    banner: { js: `/*\n${readFileSync(join(root, "node_modules", name, licence), "utf8")}*/` },
    absWorkingDir: root,
    bundle: true,
    format: "cjs",
    platform: "node",
    write: false,
  });
  for (const { contents } of outputFiles) writeIfChanged(copyOf(name), contents);
}

/** Lets the CommonJS file at `path` require the copies in place of the packages. */
function withCopies(text: string, path: string): string {
  return text.replace(/require\("([^."][^"]*)"\)/g, (call, wanted: string) => {
    const found = copied.find(({ name, paths }) => paths.some((one) => name + one === wanted));
    return found ? `require("${relative(dirname(path), copyOf(found.name)).replaceAll(sep, "/")}")` : call;
  });
}

/** Leaves an unchanged file alone, because a cluster or a test may be loading it. */
function writeIfChanged(path: string, contents: Uint8Array): void {
  if (existsSync(path) && readFileSync(path).equals(contents)) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, contents);
}

/** Lets the modules of the bundle find files as if each were at its own place in dist/. */
function inPlace({ entry, unbundled }: Program): Plugin {
  const fromBundle = (path: string) => `./${relative(join(root, dirname(entry)), path).replaceAll(sep, "/")}`;
  return {
    name: "in-place",
    setup(bundler) {
      bundler.onResolve({ filter: /^\./ }, ({ path, resolveDir }) => {
        const file = join(resolveDir, path);
        return unbundled.some((one) => join(root, one) === file)
          ? { path: fromBundle(file), external: true }
          : undefined;
      });
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const url = `new URL("${fromBundle(path).replace(/ts$/, "js")}", import.meta.url).href`;
        return { contents: readFileSync(path, "utf8").replaceAll("import.meta.url", url), loader: "ts" };
      });
    },
  };
}

/** The declarations of both builds are the same; the package.json above a file makes it ESM or CommonJS. */
async function declare(): Promise<void> {
  using written = mkdtempDisposableSync(join(tmpdir(), "slct-declarations-"));
  const tsc = [join(root, "node_modules/typescript-native/bin/tsc"), "--project", "tsconfig.declarations.json"];
  await promisify(execFile)(process.execPath, [...tsc, "--outDir", written.path], { cwd: root });
  for (const path of globSync("**/*.d.ts", { cwd: written.path })) {
    const text = withBuiltEndings(readFileSync(join(written.path, path), "utf8"));
    for (const outDir of ["dist", commonjs]) writeIfChanged(join(root, outDir, path), Buffer.from(text));
  }
}

/** Removes the output of source files that were deleted or renamed. */
function removeOrphans(outDir: string, folder: string): void {
  for (const path of filesIn(`${outDir}/${folder}`)) {
    const name = /^(.+?)\.(d\.ts|js|js\.map)$/.exec(posix.relative(outDir, path))?.[1];
    const hasSource = ["ts", "js"].some((ending) => existsSync(join(root, `${name}.${ending}`)));
    if (name !== undefined && !hasSource && !isChunk(path) && posix.dirname(path) !== bundleFolder)
      rmSync(join(root, path), { force: true });
  }
}
