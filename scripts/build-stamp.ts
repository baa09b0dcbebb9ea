/** Skips a build that is current, so that an npm script that needs it starts at once. */
import { hash } from "node:crypto";
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The paths are from the root. */
export interface Build {
  readonly root: string;
  readonly inputs: () => readonly string[];
  readonly outputs: () => readonly string[];
  readonly run: () => Promise<void>;
}

/** Runs the build, unless no input and no output was added, changed or removed since it has last completed. */
export async function buildUnlessCurrent({ root, inputs, outputs, run }: Build): Promise<void> {
  const file = join(root, "dist/stamp");
  // The inputs are read first, so that a change during the build causes another one.
  const ofInputs = stampOf(root, inputs());
  if (existsSync(file) && readFileSync(file, "utf8") === ofInputs + stampOf(root, outputs())) return;
  await run();
  writeFileSync(file, ofInputs + stampOf(root, outputs()));
}

function stampOf(root: string, paths: readonly string[]): string {
  const versions = paths.map((path) => {
    const stats = statSync(join(root, path), { throwIfNoEntry: false });
    return stats?.isFile() ? `${path} ${stats.size} ${stats.mtimeMs}` : path;
  });
  return hash("sha256", versions.join("\n"));
}
