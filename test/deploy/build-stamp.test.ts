/** A build runs again exactly if one of its files has changed. */
import { mkdirSync, mkdtempDisposableSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { buildUnlessCurrent } from "../../scripts/build-stamp.ts";

test.for<[string, (root: string) => void, number]>([
  ["nothing", () => undefined, 1],
  ["an edit of an input", (root) => writeFileSync(join(root, "src/a"), "longer"), 2],
  ["an older input of the same size", (root) => utimesSync(join(root, "src/a"), 1, 1), 2],
  ["a new input", (root) => writeFileSync(join(root, "src/b"), ""), 2],
  ["the removal of an input", (root) => rmSync(join(root, "src/a")), 2],
  ["the removal of an output", (root) => rmSync(join(root, "dist/src/a")), 2],
])("after %s, the number of builds is right", async ([, change, expected]) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "slct-stamp-"));
  const root = folder.path;
  for (const name of ["src", "dist/src"]) mkdirSync(join(root, name), { recursive: true });
  writeFileSync(join(root, "src/a"), "text");
  const filesIn = (name: string) => () => readdirSync(join(root, name)).map((file) => `${name}/${file}`);
  let builds = 0;
  const run = () => Promise.resolve(writeFileSync(join(root, "dist/src/a"), String(++builds)));
  const build = { root, inputs: filesIn("src"), outputs: filesIn("dist/src"), run };
  await buildUnlessCurrent(build);
  change(root);
  await buildUnlessCurrent(build);
  await buildUnlessCurrent(build);
  expect(builds).toBe(expected);
});
