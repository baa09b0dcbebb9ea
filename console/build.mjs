/** Writes the files that the nodes serve at /console into dist/console. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { build } from "esbuild";

const root = join(import.meta.dirname, "..");
const { metafile } = await build({
  absWorkingDir: root,
  entryPoints: ["console/index.html", "console/icon.svg", "console/main.tsx", "console/style/main.css"],
  entryNames: "[name]",
  outdir: "dist/console",
  loader: { ".html": "copy", ".svg": "copy", ".woff2": "file" },
  format: "esm",
  bundle: true,
  minify: true,
  metafile: true,
});

const folders = Object.keys(metafile.inputs).flatMap((path) => /.*node_modules\/(?:@.+?\/)?[^/]+/.exec(path) ?? []);
// The build of dagre contains graphlib.
const licences = [...new Set([...folders, "node_modules/@dagrejs/graphlib"])].map((folder) => {
  const file = readdirSync(resolve(root, folder)).find((name) => /^licen[cs]e/i.test(name));
  return `${folder.split("node_modules/").at(-1)}\n\n${readFileSync(resolve(root, folder, file), "utf8")}`;
});
writeFileSync(join(root, "dist/console/licenses.txt"), licences.join("\n\n"));
