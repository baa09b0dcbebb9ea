/**
 * Opens the stores that the settings of the cluster name, and opens them again when those change.
 */
import type { Settings } from "../../select/types.ts";
import type { BackupKey } from "../backup/seal.ts";
import type { BackupTarget } from "../backup/uploader.ts";
import type { ObjectStore } from "../object-store/store.ts";
import type { ValuesTarget } from "../values/value-store.ts";

export type StoreRole = "backupTo" | "valuesTo";

/** How a node reaches stores and keys. No method makes a request to a store. */
export interface StoreAccess {
  /** Opens a store that the node only reads or tries. @throws StoreError `bad_url` */
  open(url: string): ObjectStore;
  /** Opens the store of this role in place of the last one. An empty URL only ends the last one. @throws as `open` */
  use(role: StoreRole, url: string): ObjectStore | undefined;
  /** Checks a URL that an admin has given. @returns it as the records store it @throws StoreError `bad_url` */
  check(role: StoreRole, url: string): string;
  /** The keys of this node's own key file, or else those in `file`. @throws Error that shows no key */
  readKeys(file: string): readonly BackupKey[];
  /** The store of large values in the data directory. A restore puts the values there. */
  readonly local?: ObjectStore;
  /** Whether `local` gets new values while the cluster has no shared store. */
  readonly writesLocal: boolean;
  /**
   * A store that all nodes share, for new values while the cluster has none in its settings. The records do not name
   * it, so it can move with the data of a local cluster.
   */
  readonly fallback?: ObjectStore | undefined;
  /** The folder for temporary files. */
  readonly dataDir: string;
  readonly backupIntervalMs: number;
}

/** It is replaced as a whole when a setting of the stores changes. */
export interface Stores {
  /** Absent if the cluster has no backup, or this node cannot make it. */
  readonly backup?: BackupTarget | undefined;
  readonly values?: ValuesTarget | undefined;
  /** The time that the backup of the cluster keeps. Absent if it has none. */
  readonly backupKeepMs?: number | undefined;
  /** Why this node cannot use a store of its cluster. */
  readonly problems: readonly string[];
}

export class StoreOpener {
  readonly #access: StoreAccess;
  readonly #used = new Map<StoreRole, { readonly url: string; readonly store: ObjectStore | undefined }>();
  #last: { readonly names: string; readonly stores: Stores } | undefined;

  constructor(access: StoreAccess) {
    this.#access = access;
  }

  /** Returns the same object as long as the stores are the same. It tries again what has failed before. */
  storesOf(settings: Settings): Stores {
    const { backupTo, backupKeyFile, backupKeepMs, valuesTo, valuesKeepMs, earlierValuesTo = [] } = settings;
    const names = JSON.stringify([backupTo, backupKeyFile, backupKeepMs, valuesTo, valuesKeepMs, earlierValuesTo]);
    const last = this.#last?.names === names ? this.#last.stores : undefined;
    if (last?.problems.length === 0) return last;
    const stores = this.#open(settings);
    if (last?.problems.join() === stores.problems.join()) return last;
    this.#last = { names, stores };
    return stores;
  }

  #open(settings: Settings): Stores {
    const { backupTo = "", backupKeyFile = "", backupKeepMs: keepMs = Infinity } = settings;
    const access = this.#access;
    const problems: string[] = [];
    const attempt = <T>(what: string, open: () => T): T | undefined => {
      try {
        return open();
      } catch (error) {
        return void problems.push(`${what}: ${(error as Error).message}`);
      }
    };
    const objects = attempt("this node cannot open the store of the backup", () => this.#use("backupTo", backupTo));
    const isEncrypted = objects !== undefined && backupKeyFile !== "";
    const keys = isEncrypted ? attempt(noKeysText, () => access.readKeys(backupKeyFile)) : [];
    const values = attempt("this node cannot open the store of the large values", () =>
      this.#openValues(settings, isEncrypted ? objects : undefined),
    );
    return {
      backup: objects && keys && { objects, keys, intervalMs: access.backupIntervalMs, keepMs },
      values,
      backupKeepMs: backupTo === "" ? undefined : keepMs,
      problems,
    };
  }

  /** @param encrypted the store of the backup, if that is encrypted */
  #openValues(settings: Settings, encrypted: ObjectStore | undefined): ValuesTarget | undefined {
    const { valuesTo = "", valuesKeepMs: keepMs = Infinity, earlierValuesTo = [] } = settings;
    const { local, writesLocal, fallback, dataDir } = this.#access;
    const first = this.#use("valuesTo", valuesTo) ?? (writesLocal ? local : fallback);
    if (first === undefined) return undefined;
    const earlier = earlierValuesTo.map((url) => this.#access.open(url));
    if (fallback !== undefined && fallback.url !== first.url) earlier.push(fallback);
    const isCovered = encrypted !== undefined && `${first.url}/`.startsWith(`${encrypted.url}/`);
    return {
      stores: [first, ...(local === undefined || local === first ? [] : [local]), ...earlier],
      earlier,
      local,
      keepMs,
      encryptsIn: isCovered ? dataDir : undefined,
    };
  }

  #use(role: StoreRole, url: string): ObjectStore | undefined {
    if (this.#used.get(role)?.url !== url) this.#used.set(role, { url, store: this.#access.use(role, url) });
    return this.#used.get(role)?.store;
  }
}

const noKeysText =
  "the backup of this data is encrypted, and this node cannot make it without the keys. Give it --backup-key-file";
