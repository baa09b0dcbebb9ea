/**
 * The user who owns a data directory. Commands often run as root, and the node as a user of its own.
 */
import { accessSync, constants, lchownSync, lstatSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** The root of a new ext4 volume has this folder. It belongs to root, and is no part of the data. */
export const lostAndFound = "lost+found";

/** If root made the files in `dir`, gives them to the owner of `dir`. */
export function giveToOwner(dir: string): void {
  const { uid, gid } = statSync(dir);
  if (process.geteuid?.() !== 0 || uid === 0) return;
  for (const path of pathsBelow(dir)) lchownSync(path, uid, gid);
}

/** Explains a failed start, if this process may not use a file in `dir` because another user owns it. */
export function foreignOwnerText(dir: string): string | undefined {
  const self = process.geteuid?.();
  const explain = (path: string) => {
    const { uid } = lstatSync(path);
    if (self === undefined || uid === self || mayUse(path)) return undefined;
    return (
      `${path} is owned by the user with ID ${uid}, but this node runs as the user with ID ${self}. ` +
      `Start it as the owner, or give it the directory: chown -R ${self} ${dir}`
    );
  };
  try {
    let text = explain(dir);
    if (text === undefined) for (const path of pathsBelow(dir)) if ((text = explain(path)) !== undefined) break;
    return text;
  } catch {
    // The directory is missing or unreadable for another reason, which the error of the start names.
    return undefined;
  }
}

function mayUse(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "EACCES";
  }
}

/** Each folder comes before its content. Symbolic links are not followed. */
function* pathsBelow(dir: string): Generator<string> {
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    if (entry.name === lostAndFound) continue;
    const path = join(dir, entry.name);
    yield path;
    if (entry.isDirectory()) yield* pathsBelow(path);
  }
}
