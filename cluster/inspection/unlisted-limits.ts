/**
 * Finds the limits for takes that release 0.4.0 has created. The engine lists a limit only when it is written or used.
 *
 * Such a limit is an ordinary state with the status `done`, among millions. It has pools while it is in use. And retention
 * never deletes it, so it is among the oldest of those states after one retention time at the latest.
 */
import { search, type Readable } from "../reading/search.ts";
import { rangeOfNames, type NameQuery } from "../reading/scan.ts";
import { isOfLimit } from "../../protocol/frozen/limits.ts";
import { compareKeys, keys } from "../../select/keys.ts";

/** The search by age reads this many states. */
const oldestMax = 1000;

/** Names behind the cursor, in no order. Some of them may be listed too. */
export async function unlistedLimits(store: Readable, query: NameQuery): Promise<string[]> {
  const inUse = await limitsInUse(store, query);
  const oldest = await oldestLimits(store, query.prefix);
  return [...inUse, ...oldest.filter((name) => compareKeys(name, query.cursor ?? "") > 0)];
}

/** Reads one pool of each limit, because a limit has a pool for each of its keys. */
async function limitsInUse(store: Readable, query: NameQuery): Promise<string[]> {
  const root = keys.pool("");
  const names: string[] = [];
  let { cursor } = query;
  while (names.length < query.limit) {
    const [first] = await store.range({ ...rangeOfNames(root, { ...query, cursor }), limit: 1 });
    if (first === undefined) break;
    const [key] = first;
    cursor = key.slice(root.length, key.indexOf("\0", root.length));
    if (!isOfLimit(cursor)) names.push(cursor);
  }
  return names;
}

async function oldestLimits(store: Readable, prefix: string): Promise<string[]> {
  const names: string[] = [];
  let count = 0;
  await search(store, { prefix, status: "done", order: "oldest", limit: oldestMax }, ({ id, limit }) => {
    if (limit !== undefined && !isOfLimit(id)) names.push(id);
    count += 1;
    return count >= oldestMax;
  });
  return names;
}
