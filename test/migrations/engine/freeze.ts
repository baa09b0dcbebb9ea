/**
 * Rebuilds migrations/engine-4.js from the commit of release 0.5.0: `node test/migrations/engine/freeze.ts`.
 *
 * It reads the sources from git, so it needs the history. Another version of esbuild may print the same code differently.
 */
import { execFileSync } from "node:child_process";
import { join, posix } from "node:path";
import { build, type Plugin } from "esbuild";

const root = join(import.meta.dirname, "../../..");
const commit = "cdf7afe6";

const entry = `
  export { Machine } from "./select/machine.js";
  export { conversionOf } from "./cluster/requests/earlier/conversion.js";
`;

const banner = `/**
 * The engine of release 0.5.0, which knows the cluster versions 1 to 4. Never change this file: see README.md.
 * test/migrations/engine/freeze.ts generates it from commit ${commit}.
 */`;

const fromGit: Plugin = {
  name: "git",
  setup(bundler) {
    bundler.onResolve({ filter: /^\./ }, ({ path, importer, namespace }) => ({
      namespace: commit,
      path: posix.join(namespace === commit ? posix.dirname(importer) : "", path).replace(/\.js$/, ".ts"),
      sideEffects: false,
    }));
    bundler.onLoad({ filter: /^/, namespace: commit }, ({ path }) => ({
      contents: execFileSync("git", ["show", `${commit}:${path}`], { cwd: root }),
      loader: "ts",
    }));
  },
};

await build({
  stdin: { contents: entry },
  outfile: join(root, "migrations/engine-4.js"),
  bundle: true,
  format: "esm",
  platform: "node",
  target: "node20",
  banner: { js: banner },
  plugins: [fromGit],
});
