/**
 * How a node reaches the stores that the settings of its cluster name: with the credentials of its environment, a check
 * of each mounted folder, and the watch behind the alarm `store_failing`.
 */
import { resolve, sep } from "node:path";
import { ownValuesName } from "../../cluster/disk/directory.ts";
import { folderOf, openApart, openObjectStore } from "../../cluster/object-store/open.ts";
import { StoreError } from "../../cluster/object-store/store.ts";
import type { BackupKey } from "../../cluster/backup/seal.ts";
import type { NodeConfig } from "../../cluster/config.ts";
import type { StoreAccess } from "../../cluster/settings/stores.ts";
import { settingRows } from "../../protocol/http/config.ts";
import { readBackupKeys } from "./backup-keys.ts";
import { withMountCheck } from "./mounted-folders.ts";
import type { StoreAlarm } from "./store-alarm.ts";

/** The options of stores that belong to one node, and not to its cluster. */
export interface StoreOptions extends Pick<StoreAccess, "writesLocal" | "backupIntervalMs"> {
  /** The keys of `--backup-key-file`. Empty without it. */
  readonly keys: readonly BackupKey[];
}

type Environment = Readonly<Record<string, string | undefined>>;

/** In this variable, the nodes of a local cluster get the URL of their `fallback`. */
export const fallbackVariable = "LOCAL_CLUSTER_VALUES";

export function storeAccessOf(
  { node, stores }: { readonly node: NodeConfig; readonly stores: StoreOptions },
  env: Environment,
  alarm: StoreAlarm,
): StoreAccess {
  const { dataDir } = node;
  const { keys, ...own } = stores;
  const fallback = env[fallbackVariable];
  return {
    ...own,
    dataDir,
    local: openObjectStore(localValuesOf(dataDir), env),
    fallback: fallback ? openObjectStore(fallback, env) : undefined,
    open: (url) => withMountCheck(openApart(url, env), node, false),
    use(role, url) {
      const { flag } = settingRows[role];
      if (url === "") return void alarm.forget(flag);
      const store = alarm.watch(flag, withMountCheck(openApart(url, env), node, true));
      alarm.touch();
      return store;
    },
    check(_, url) {
      openObjectStore(url, env);
      if (/^file:[^/]/.test(url)) throw new StoreError("bad_url", "Give an absolute path, as in file:/srv/slct.");
      if (isInside(url, dataDir))
        throw new StoreError("bad_url", "The folder is inside --data-dir, and would be lost with it.");
      return absoluteUrl(url);
    },
    readKeys: (file) => (keys.length > 0 ? keys : readBackupKeys(file)),
  };
}

/** The URL of the large values in a data directory. */
export function localValuesOf(dataDir: string): string {
  return `file:${resolve(dataDir, ownValuesName)}`;
}

/** The records have absolute paths, because other nodes and a restore have other working directories. */
export function absoluteUrl(url: string): string {
  return url.startsWith("file:") ? `file:${folderOf(url)}` : url;
}

export function isInside(url: string, dir: string): boolean {
  return url.startsWith("file:") && (folderOf(url) + sep).startsWith(resolve(dir) + sep);
}
