/**
 * Finds the folder of an embedded node for the command.
 */
import { existsSync, statSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import { defaultDir, fileNames, isEmbedded, problemOf } from "../../embedded/folder.ts";
import { UsageError } from "../errors.ts";

const usualNames = [defaultDir, ".slct"];

/** The folder with a usual name in the working directory or above it. Folders of other users do not count. */
export function nearestFolder(): string | undefined {
  try {
    for (let at = process.cwd(); ; at = dirname(at)) {
      const found = usualNames.map((name) => join(at, name)).find((dir) => isOwn(dir) && seemsEmbedded(dir));
      if (found !== undefined || at === dirname(at)) return found;
    }
  } catch {
    // The working directory may be deleted, or closed to this user.
    return undefined;
  }
}

/** A damaged folder counts only if it clearly is an embedded one. The command then reports the damage. */
function seemsEmbedded(dir: string): boolean {
  try {
    return isEmbedded(dir);
  } catch {
    return existsSync(join(dir, fileNames.endpoint));
  }
}

function isOwn(dir: string): boolean {
  const found = statSync(dir, { throwIfNoEntry: false });
  return found !== undefined && found.uid === (process.geteuid?.() ?? found.uid);
}

/**
 * The folder, if the endpoints are a path such as `./data`. No URL or host begins in this way.
 * @throws UsageError
 */
export function namedFolder(endpoints: string): string | undefined {
  return endpoints.startsWith(".") || isAbsolute(endpoints) ? checkedFolder(endpoints) : undefined;
}

/** @throws UsageError unless the folder has an embedded node */
export function checkedFolder(dir: string): string {
  if (!statSync(dir, { throwIfNoEntry: false })?.isDirectory()) throw new UsageError(`there is no folder ${dir}`);
  if (isEmbedded(dir)) return dir;
  throw new UsageError(`${dir} has no embedded node`, problemOf(dir) ?? "A program makes one when it calls embed.");
}
