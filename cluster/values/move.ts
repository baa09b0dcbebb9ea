/**
 * The change to another store: counts the values that it would strand, and copies the rest from an earlier store.
 */
import type { Key } from "../../protocol/large-values.ts";
import { forEachAhead } from "../backup/ahead.ts";
import type { Time } from "../environment.ts";
import { StoreError, type ObjectStore } from "../object-store/store.ts";
import type { Store } from "../storage.ts";
import { idOf, isMadeBy, objectName, ownKeyOf, ownName, valuesPrefixOf, type Owner } from "./names.ts";
import { namedIn } from "./scan.ts";
import { takeOver, takeoversAtOnce, type TakeoverParts } from "./takeover.ts";

interface Records {
  readonly store: Pick<Store, "readView">;
  readonly owner: Owner;
  readonly time: Pick<Time, "nowMs">;
  readonly signal: AbortSignal;
}

export interface Move extends Records {
  readonly from: readonly ObjectStore[];
  readonly to: readonly ObjectStore[];
  /** The node moves the values of this store by itself, so they are stranded only if there is no other one. */
  readonly local?: ObjectStore | undefined;
}

const looksAtOnce = 8;

/**
 * The number of values that the records name, that `to` lacks or has only in part, and that `from` may have.
 * @throws StoreError if `to` fails
 */
export async function countStranded(move: Move): Promise<number> {
  const { owner, to, local, signal } = move;
  const isMoved = (store: ObjectStore, key: Key) => store === local && to.length > 0 && !isMadeBy(owner, key);
  const sizeIn = async (stores: readonly ObjectStore[], key: Key) => {
    for (const store of stores) {
      for (const name of new Set([ownName(owner, key), objectName(key)])) {
        const bytes = await store.size(name, { signal }).catch((error: unknown) => ignoreForeign(error, owner, key));
        if (bytes !== undefined) return bytes;
      }
    }
    return undefined;
  };
  let count = 0;
  // A store that fails is not asked again, because each call may take long.
  let hasFailed = false;
  const onFailure = () => {
    hasFailed = true;
    return undefined;
  };
  await forEachAhead(distinctKeys(move), looksAtOnce, async (key) => {
    const from = move.from.filter((store) => !isMoved(store, key));
    const bytes = await sizeIn(to, key);
    const before = hasFailed ? undefined : await sizeIn(from, key).catch(onFailure);
    const mayBeThere = hasFailed && bytes === undefined && (isMadeBy(owner, key) || !(await isIn(local, key, signal)));
    if (mayBeThere || (before !== undefined && before !== bytes)) count++;
  });
  return count;
}

async function isIn(store: ObjectStore | undefined, key: Key, signal: AbortSignal): Promise<boolean> {
  return (await store?.size(objectName(key), { signal }).catch(() => undefined)) !== undefined;
}

/** Any text can look like the key of another cluster, whose folder a store may refuse. */
function ignoreForeign(error: unknown, owner: Owner, key: Key): undefined {
  if (error instanceof StoreError && ["denied", "bad_url"].includes(error.kind) && !isMadeBy(owner, key))
    return undefined;
  throw error;
}

/**
 * Copies into the shared store all that it lacks of `earlier`. A node acknowledges no value in a store that was replaced
 * during the upload, so one pass is enough.
 * @throws StoreError
 */
export async function copyFromEarlier(parts: Records & TakeoverParts, earlier: ObjectStore): Promise<void> {
  const { owner, signal, stores, local } = parts;
  async function* keys(): AsyncGenerator<Key> {
    for await (const { key: name } of earlier.list(valuesPrefixOf(owner.clusterId), { signal })) {
      const key = ownKeyOf(owner, name);
      if (key !== undefined) yield key;
    }
    for await (const key of distinctKeys(parts)) if (!isMadeBy(owner, key)) yield key;
  }
  try {
    await forEachAhead(keys(), takeoversAtOnce, (key) => takeOver(parts, key, false));
  } catch (error) {
    // An operator may have moved the folder, or deleted the bucket after a copy.
    const isGone = error instanceof StoreError && error.kind !== "unreachable";
    if (!isGone || (await countStranded({ ...parts, from: [earlier], to: [stores[0]], local })) > 0) throw error;
  }
}

async function* distinctKeys({ store, time, signal }: Records): AsyncGenerator<Key> {
  const seen = new Set<number>();
  const view = await store.readView();
  try {
    for await (const key of namedIn(view, time, signal)) {
      if (!seen.has(idOf(key))) yield key;
      seen.add(idOf(key));
    }
  } finally {
    await view.close();
  }
}
