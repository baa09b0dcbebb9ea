/**
 * Writes test/migrations/previous from a built checkout of the latest release:
 *
 *     node dist/test/migrations/recorder/freeze.js ../released
 *
 * The result is a package with few files. Each file that the release finds by its path keeps that path.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { build, type Plugin } from "esbuild";
import { projectDir } from "../../../src/cli/local/project.ts";

const [checkout = ""] = process.argv.slice(2);
const { version } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")) as { version: string };
const dist = resolve(checkout, "dist");
const target = join(projectDir, "test/migrations/previous");
const options = {
  bundle: true,
  minify: true,
  keepNames: true,
  platform: "node",
  format: "esm",
  packages: "external",
} as const;

function write(name: string, text: string): void {
  mkdirSync(dirname(join(target, name)), { recursive: true });
  writeFileSync(join(target, name), text);
}

async function bundle(name: string, modules: readonly string[]): Promise<void> {
  const contents = modules.map((module) => `export * from "./${module}.js";`).join("\n");
  await build({ ...options, stdin: { contents, resolveDir: dist }, outfile: join(target, name) });
}

/** Lets a module in `dist/chunks/` find files as if it were at its own place. */
const inPlace: Plugin = {
  name: "in-place",
  setup(bundler) {
    bundler.onLoad({ filter: /\.js$/ }, ({ path }) => {
      const url = `new URL("../${relative(dist, path)}", import.meta.url).href`;
      return { contents: readFileSync(path, "utf8").replaceAll("import.meta.url", url) };
    });
  },
};

rmSync(target, { recursive: true, force: true });
const programs = ["src/main.js", "src/host/thread-main.js", "src/embedded/node-main.js"];
await build({
  ...options,
  entryPoints: programs.map((program) => join(dist, program)),
  outbase: dist,
  outdir: join(target, "dist"),
  splitting: true,
  chunkNames: "chunks/[name]-[hash]",
  plugins: [inPlace],
});

// The SDK tells its own stack frames from those of a workflow only if this module is at its path.
const sdkFile = "dist/sdk/values/frames.js";
await bundle(sdkFile, ["sdk/sdk", "sdk/client", "sdk/schedules", "src/embedded/embed"]);
write("sdk.js", `export * from "./${sdkFile}";\n`);
await bundle("chat.js", ["sdk/sdk", "sdk/client", "sdk/ai", "sdk/ai/chat"]);

// Without this export, `embed` would find today's package and start today's node.
const exports = { "./package.json": "./package.json" };
write("package.json", `${JSON.stringify({ name: "slct", version, type: "module", exports })}\n`);
execFileSync("git", ["archive", "--format=zip", "-o", join(target, "python.zip"), "HEAD:python", "slct"], {
  cwd: checkout,
});
