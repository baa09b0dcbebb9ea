/**
 * Gives a restored cluster its own objects of the values that earlier clusters have stored. It then needs nothing in their
 * folders, and its sweep deletes these values in time.
 */
import { transfer } from "../object-store/transfer.ts";
import type { Key } from "../../protocol/large-values.ts";
import { forEachAhead } from "../backup/ahead.ts";
import { isMadeBy, keyAt, objectName, ownName, type Owner } from "./names.ts";
import { copyValue, storesSource, type Source } from "./sources.ts";
import { putValue, type ValuesTarget } from "./value-store.ts";

export interface TakeoverParts extends Pick<ValuesTarget, "stores" | "local" | "encryptsIn"> {
  readonly owner: Owner;
  readonly signal: AbortSignal;
}

export const takeoversAtOnce = 4;

/** Moves the values that a restore has put into the data directory. @returns their number @throws StoreError */
export async function moveRestored(parts: TakeoverParts): Promise<number> {
  const { local, owner, signal } = parts;
  if (local === undefined) return 0;
  let count = 0;
  await forEachAhead(local.list("", { signal }), takeoversAtOnce, async ({ key: name }) => {
    const key = keyAt(name);
    if (key === undefined || isMadeBy(owner, key) || objectName(key) !== name) return;
    if (!(await store(parts, key, (_, life) => local.getStream(name, { signal: life })))) return;
    await local.delete(name, { signal });
    count++;
  });
  return count;
}

/** Takes over a value from wherever the stores have it. @returns its size; undefined if none has it @throws StoreError */
export async function takeOver(parts: TakeoverParts, key: Key, isDryRun: boolean): Promise<number | undefined> {
  const { stores, owner, signal } = parts;
  const source = storesSource(stores, owner);
  const bytes = await transfer(async (life) => (await source(key, life))?.bytes, { signal });
  if (bytes !== undefined && !isDryRun) await store(parts, key, source);
  return bytes;
}

/** @returns whether the cluster has its own object now */
async function store(parts: TakeoverParts, key: Key, source: Source): Promise<boolean> {
  const {
    stores: [shared],
    owner,
    signal,
  } = parts;
  const name = ownName(owner, key);
  if ((await shared.size(name, { signal })) !== undefined) return true;
  const copied = await copyValue(key, { sources: [source], signal }, (value, life) =>
    putValue({ ...parts, signal: life }, name, value),
  );
  return copied === "copied";
}
