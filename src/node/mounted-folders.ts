/**
 * Keeps a node from using a folder whose disk is not mounted. Its backup or its large values would go to the disk below the
 * mount point, and vanish with the next mount.
 *
 * A node makes the folder of its cluster at its first start with a store, and its data directory remembers that. If the folder
 * is missing later, every call is refused. `folders.json` is a list of the paths of these folders.
 */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { anchorName } from "../../cluster/backup/names.js";
import type { NodeConfig } from "../../cluster/config.js";
import { readIfThere, replaceFile } from "../../cluster/disk/directory.js";
import { isMissing } from "../../cluster/disk/storage-error.js";
import { folderOf } from "../../cluster/object-store/open.js";
import { StoreError, type ObjectStore } from "../../cluster/object-store/store.js";
import type { Config } from "./config.js";

export interface Guarded extends Config {
  /** Creates the folders, even if this node does not use them yet. Call it after the data directory exists. */
  readonly makeFolders: () => void;
}

const fileName = "folders.json";

/** @param isLearning false for a command, which must leave the data directory as it is */
export function withMountChecks(config: Config, isLearning: boolean): Guarded {
  const { node, backup, largeValues } = config;
  const mounts: Mount[] = [];
  const guarded = (store: ObjectStore) => {
    if (!store.url.startsWith("file:") || store === largeValues?.local) return store;
    const mount = new Mount(store, node, isLearning);
    mounts.push(mount);
    return withCheck(store, () => mount.check());
  };
  const makeFolders = () => {
    // The next use of the store reports a failure.
    for (const mount of mounts) mount.check().catch(() => undefined);
  };
  const [shared, ...older] = largeValues?.stores ?? [];
  return {
    ...config,
    ...(backup && { backup: { ...backup, objects: guarded(backup.objects) } }),
    ...(largeValues && shared && { largeValues: { ...largeValues, stores: [guarded(shared), ...older] } }),
    makeFolders,
  };
}

class Mount {
  readonly #store: ObjectStore;
  readonly #anchor: string;
  readonly #path: string;
  readonly #file: string;
  readonly #isLearning: boolean;
  #isKnown: boolean;

  constructor(store: ObjectStore, { clusterId, dataDir }: NodeConfig, isLearning: boolean) {
    this.#store = store;
    this.#anchor = `${clusterId}/${anchorName}`;
    this.#path = join(folderOf(store.url), clusterId);
    this.#file = join(dataDir, fileName);
    this.#isLearning = isLearning;
    this.#isKnown = this.#known().includes(this.#path);
  }

  /** @throws StoreError */
  async check(): Promise<void> {
    const isAnchored = await exists(join(this.#path, anchorName));
    if (this.#isKnown && !isAnchored && !(await exists(this.#path))) {
      throw new StoreError(
        "refused",
        `${this.#path} is missing, although this node has used it. Is its disk unmounted? Mount it. ` +
          `If the folder is lost for good, create it empty, for the user of the node.`,
      );
    }
    if (!this.#isLearning) return;
    try {
      // A store removes a folder with its last object, so the folder gets one that stays.
      if (!isAnchored) await this.#store.put(this.#anchor, new Uint8Array());
      if (!this.#isKnown) replaceFile(this.#file, JSON.stringify([...new Set([...this.#known(), this.#path])]));
      this.#isKnown = true;
    } catch {
      // A full disk must not stop reads. The next call tries again.
    }
  }

  #known(): string[] {
    try {
      return [...(JSON.parse(readIfThere(this.#file) ?? "[]") as string[])];
    } catch {
      // If the file is missing or damaged, the node learns the paths again.
      return [];
    }
  }
}

/** Other errors than a missing file are left to the call itself, which explains them. */
function exists(path: string): Promise<boolean> {
  return stat(path).then(
    () => true,
    (error: unknown) => !isMissing(error) && (error as NodeJS.ErrnoException).code !== "ENOTDIR",
  );
}

function withCheck(store: ObjectStore, check: () => Promise<void>): ObjectStore {
  return {
    url: store.url,
    put: (...given) => check().then(() => store.put(...given)),
    putStream: (...given) => check().then(() => store.putStream(...given)),
    get: (...given) => check().then(() => store.get(...given)),
    getStream: (...given) => check().then(() => store.getStream(...given)),
    delete: (...given) => check().then(() => store.delete(...given)),
    async *list(...given) {
      await check();
      yield* store.list(...given);
    },
    async *folders(...given) {
      await check();
      yield* store.folders(...given);
    },
  };
}
