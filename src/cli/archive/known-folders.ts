/**
 * Remembers on this machine which folders have an archive. An unmounted folder looks like a new one, and an export would
 * begin a second archive on the disk below it. The cluster cannot remember this, because an export only reads there.
 */
import { hash } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Invocation } from "../invocation.ts";
import { configDirOf } from "../settings.ts";

export interface KnownFolder {
  /** An earlier export of this cluster has found or begun an archive there. */
  readonly hasArchive: boolean;
  /** @throws Error if the note cannot be written */
  remember(): void;
}

/** @param folder an absolute path */
export function knownFolder(folder: string, clusterId: string | undefined, { env, stderr }: Invocation): KnownFolder {
  const note = JSON.stringify({ Folder: folder, Cluster: clusterId });
  const configDir = configDirOf(env);
  const file = join(configDir, "archives", hash("sha256", note).slice(0, 32));
  return {
    hasArchive: existsSync(file),
    remember() {
      if (existsSync(file)) return;
      // The user of a service often has a home such as /nonexistent, which must not be made.
      const home = dirname(dirname(configDir));
      const hasHome = existsSync(home);
      // Only a person is warned, because an hourly job may take any output for a failure.
      if (!hasHome && !stderr.isTTY) return;
      if (!hasHome) throw new Error(`the folder ${home} does not exist. Set XDG_CONFIG_HOME to one that does`);
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      writeFileSync(file, `${note}\n`);
    },
  };
}
