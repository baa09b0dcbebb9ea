/**
 * Finds the limits for takes that release 0.4.0 has created, and that nobody has used or changed since cluster version 4.
 *
 * Such a limit is an ordinary state with the status `done`, among millions. But retention never deletes it, so it is among
 * the oldest of them after one retention time at the latest.
 */
import { isOfLimit } from "../../../protocol/frozen/limits.js";
import { search, type Readable } from "../search.js";

/** The search reads this many states. */
const oldestMax = 1000;

export async function oldestLimits(store: Readable, prefix: string): Promise<string[]> {
  const names: string[] = [];
  let count = 0;
  await search(store, { prefix, status: "done", order: "oldest", limit: oldestMax }, ({ id, limit }) => {
    if (limit !== undefined && !isOfLimit(id)) names.push(id);
    count += 1;
    return count >= oldestMax;
  });
  return names;
}
