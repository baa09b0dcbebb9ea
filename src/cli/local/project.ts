/**
 * Finds the project folder, for programs that run from the build or, under vitest, from source.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const above = fileURLToPath(new URL("../../../", import.meta.url));

/** The folder with package.json. */
export const projectDir = existsSync(join(above, "package.json")) ? above : join(above, "..");

/** The absolute path of a file in the build, such as `src/main.js`. */
export function builtFile(path: string): string {
  return join(projectDir, "dist", path);
}
