/**
 * Keeps a node from using a folder whose disk is not mounted. Its backup or its large values would go to the disk below the
 * mount point, and vanish with the next mount.
 *
 * A node makes the folder of its cluster at its first start with a store, and its data directory remembers that. If the folder
 * is missing later, every call is refused. `folders.json` is a list of the paths of these folders.
 */
import { join } from "node:path";
import { anchorName } from "../../cluster/backup/names.ts";
import type { NodeConfig } from "../../cluster/config.ts";
import { readIfThere, replaceFile } from "../../cluster/disk/directory.ts";
import { folderOf } from "../../cluster/object-store/open.ts";
import { HangError, StoreError, type ObjectStore } from "../../cluster/object-store/store.ts";

const fileName = "folders.json";

/** @param isLearning false for a store that is only tried, and for a command, which must leave the data directory as it is */
export function withMountCheck(store: ObjectStore, node: NodeConfig, isLearning: boolean): ObjectStore {
  if (!store.url.startsWith("file:")) return store;
  const mount = new Mount(store, node, isLearning);
  return withCheck(store, () => mount.check());
}

class Mount {
  readonly #store: ObjectStore;
  readonly #clusterId: string;
  readonly #anchor: string;
  readonly #path: string;
  readonly #file: string;
  readonly #isLearning: boolean;
  #isKnown: boolean;

  constructor(store: ObjectStore, { clusterId, dataDir }: NodeConfig, isLearning: boolean) {
    this.#store = store;
    this.#clusterId = clusterId;
    this.#anchor = `${clusterId}/${anchorName}`;
    this.#path = join(folderOf(store.url), clusterId);
    this.#file = join(dataDir, fileName);
    this.#isLearning = isLearning;
    this.#isKnown = this.#known().includes(this.#path);
  }

  /** @throws StoreError */
  async check(): Promise<void> {
    const isAnchored = await this.#store.size(this.#anchor).then((bytes) => bytes !== undefined, leaveToCall);
    if (this.#isKnown && !isAnchored && !(await this.#hasFolder().catch(leaveToCall))) {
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

  async #hasFolder(): Promise<boolean> {
    for await (const name of this.#store.folders()) if (name === this.#clusterId) return true;
    return false;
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

/** A file that cannot be read is not missing. The call itself explains the error, unless it would only hang again. */
function leaveToCall(error: unknown): true {
  if (error instanceof HangError) throw error;
  return true;
}

function withCheck(store: ObjectStore, check: () => Promise<void>): ObjectStore {
  return {
    url: store.url,
    put: (...given) => check().then(() => store.put(...given)),
    putStream: (...given) => check().then(() => store.putStream(...given)),
    get: (...given) => check().then(() => store.get(...given)),
    size: (...given) => check().then(() => store.size(...given)),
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
