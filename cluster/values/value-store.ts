/**
 * Writes and reads the objects of large values, as streams. It never looks into them.
 */
import { StoreError, type ObjectStore } from "../object-store/store.js";
import { SlctError } from "../../protocol/errors.js";
import { keyText } from "../../protocol/large-values.js";
import type { ValueStore } from "../node.js";
import { newKey, objectName, withoutKeys, type Owner } from "./names.js";
import { findValue } from "./sources.js";

/** Where a cluster keeps its large values, and for how long. */
export interface ValuesTarget {
  /** The first one gets new values. The others have older ones. */
  readonly stores: readonly [ObjectStore, ...ObjectStore[]];
  /** The one of them that is in the data directory. A restore puts the values there. */
  readonly local?: ObjectStore;
  /** A value is deleted when no record has named it for so long. */
  readonly keepMs: number;
}

export interface ValueStoreParts extends Pick<ValuesTarget, "stores"> {
  /** The mark of the owner is empty until this node has its first records. */
  readonly owner: () => Owner;
  readonly nowMs: () => number;
}

export function openValueStore({ stores, owner, nowMs }: ValueStoreParts): ValueStore {
  return {
    async put(namespace, upload, signal) {
      if (owner().mark === "") throw new SlctError("no_leader", "This node is not ready. Try another node.");
      const key = newKey(owner(), { namespace, atMs: Math.floor(nowMs()), sha256: upload.sha256 });
      await stores[0].putStream(objectName(key), upload, { signal }).catch(refuseForStore);
      return keyText(key);
    },
    async get(key, signal) {
      const found = await findValue(stores, { owner: owner(), key, signal }).catch(refuseForStore);
      return found && { bytes: found.bytes, chunks: refusingForStore(found.chunks) };
    },
  };
}

async function* refusingForStore(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    yield* chunks;
  } catch (error) {
    refuseForStore(error);
  }
}

/** @throws SlctError `no_store` for an error of a store, and any other error as it is */
export function refuseForStore(error: unknown): never {
  if (!(error instanceof StoreError)) throw error;
  const message = `The store for large values (--values-to) fails. ${withoutKeys(error.message)}`;
  throw new SlctError("no_store", message, { reason: error.kind });
}
