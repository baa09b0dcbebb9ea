/**
 * Finds the project folder, for programs that run from the build or from source.
 */
import { findPackageJSON } from "node:module";
import { dirname, join } from "node:path";

/** The folder with package.json. */
export const projectDir = dirname(findPackageJSON(import.meta.url) ?? "");

/** The absolute path of a file in the build, such as `src/main.js`. */
export function builtFile(path: string): string {
  return join(projectDir, "dist", path);
}
