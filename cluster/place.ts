/**
 * Describes where a data directory is, so that the backup can tell it from its copies (backup/claim.ts).
 */
import { existsSync, realpathSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import type { DirectoryLocation } from "./backup/claim.js";
import { handOverName } from "./disk/directory.js";
import { readIdentity, type Identity } from "./disk/identity.js";

export function placeOf(dataDir: string, { instance }: Identity): DirectoryLocation {
  // The top directories of all volumes have the same number, so this takes the directory of the log.
  const statsOf = (dir: string) => statSync(join(dir, "log"), { bigint: true });
  const own = statsOf(dataDir);
  const hasTwinAt = (dir: string) => {
    try {
      const { dev, ino } = statsOf(dir);
      const isOther = dev !== own.dev || ino !== own.ino;
      return isOther && readIdentity(dir)?.instance === instance && !existsSync(join(dir, handOverName));
    } catch (error) {
      // A directory of another user may well be the original.
      return (error as NodeJS.ErrnoException).code === "EACCES";
    }
  };
  return { host: hostname(), path: realpathSync(dataDir), inode: String(own.ino), hasTwinAt };
}
