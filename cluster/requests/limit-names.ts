/**
 * Finds the names of the limits for takes.
 *
 * The engine lists a limit when it is written, but only from cluster version 4 on. An older limit is an ordinary state
 * among millions, so it is found by its pools, which exist while the limit is in use, or by its age.
 */
import { isOfLimit } from "../../protocol/frozen/limits.js";
import { compareKeys, keys } from "../../select/keys.js";
import { limitsKey } from "../../select/limits/lists.js";
import type { Store } from "../storage.js";
import { oldestLimits } from "./earlier/limits.js";
import { successor } from "./scan.js";
import type { Readable } from "./search.js";

interface Query {
  readonly prefix: string;
  readonly cursor?: string | undefined;
  readonly limit: number;
}

/** The first names behind the cursor, in order. A name may no longer be that of a limit. */
export async function limitNames(store: Readable, query: Query): Promise<string[]> {
  const rows = await store.range({ ...rangeOf(limitsKey, query), limit: query.limit });
  const listed = rows.map(([, name]) => name as string);
  const inUse = await namesInUse(store, query);
  const oldest = await oldestLimits(store, query.prefix);
  const idle = oldest.filter((name) => compareKeys(name, query.cursor ?? "") > 0);
  const names = new Set([...listed, ...inUse, ...idle]);
  return [...names].sort(compareKeys).slice(0, query.limit);
}

/** Reads one pool of each limit, because a limit has a pool for each of its keys. */
async function namesInUse(store: Pick<Store, "range">, query: Query): Promise<string[]> {
  const root = keys.pool("");
  const names: string[] = [];
  let { cursor } = query;
  while (names.length < query.limit) {
    const [first] = await store.range({ ...rangeOf(root, { ...query, cursor }), limit: 1 });
    if (first === undefined) break;
    const [key] = first;
    cursor = key.slice(root.length, key.indexOf("\0", root.length));
    if (!isOfLimit(cursor)) names.push(cursor);
  }
  return names;
}

/** Names have no control characters, so `\u0001` is behind all pools of the cursor, and before the next name. */
function rangeOf(root: string, { prefix, cursor }: Query): { gte: string; lt: string } {
  const after = cursor === undefined ? prefix : `${cursor}\u0001`;
  return { gte: root + (compareKeys(after, prefix) > 0 ? after : prefix), lt: successor(root + prefix) };
}
