/**
 * Writes and reads the objects of large values, as streams.
 */
import { StoreError, type ObjectStore, type Upload } from "../object-store/store.ts";
import { SlctError } from "../../protocol/errors.ts";
import { keyText } from "../../protocol/large-values.ts";
import type { ValueStore } from "../node.ts";
import { withEncrypted } from "./encryption.ts";
import { newKey, objectName, withoutKeys, type Owner } from "./names.ts";
import { findValue } from "./sources.ts";

/** Where a cluster keeps its large values, and for how long. */
export interface ValuesTarget {
  /** The first one gets new values. The others have older ones. */
  readonly stores: readonly [ObjectStore, ...ObjectStore[]];
  /** Those of them that were replaced. They are only read, until the leader has copied their values. */
  readonly earlier?: readonly ObjectStore[];
  /** The one of them that is in the data directory. A restore puts the values there. */
  readonly local?: ObjectStore | undefined;
  /** Set if new values must be encrypted: the folder for their temporary files. */
  readonly encryptsIn?: string | undefined;
  /** A value is deleted when no record has named it for so long. */
  readonly keepMs: number;
}

export interface ValueStoreParts extends Pick<ValuesTarget, "stores" | "encryptsIn"> {
  /** The mark of the owner is empty until this node has its first records. */
  readonly owner: () => Owner;
  readonly nowMs: () => number;
}

export function openValueStore({ stores, encryptsIn, owner, nowMs }: ValueStoreParts): ValueStore {
  return {
    async put(namespace, upload, signal) {
      if (owner().mark === "") throw new SlctError("no_leader", "This node is not ready. Try another node.");
      const key = newKey(owner(), { namespace, atMs: Math.floor(nowMs()), sha256: upload.sha256 });
      await putValue({ stores, encryptsIn, owner: owner(), signal }, objectName(key), upload).catch(refuseForStore);
      return keyText(key);
    },
    async get(key, signal) {
      const found = await findValue(stores, { owner: owner(), key, signal }).catch(refuseForStore);
      return found && { bytes: found.bytes, chunks: refusingForStore(found.chunks) };
    },
  };
}

interface Destination extends Pick<ValuesTarget, "stores" | "encryptsIn"> {
  readonly owner: Owner;
  readonly signal: AbortSignal;
}

/** Writes the object of a value into the shared store. @throws StoreError */
export function putValue(
  { stores: [shared], encryptsIn: dir, owner, signal }: Destination,
  name: string,
  value: Upload,
) {
  const put = (upload: Upload) => shared.putStream(name, upload, { signal });
  const { secret } = owner;
  return dir !== undefined && secret ? withEncrypted(value, { secret, dir }, put) : put(value);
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
