/**
 * Finds the names of the limits for takes. The engine lists a limit when it is written or used.
 */
import { unlistedLimits } from "../../../migrations/limits.js";
import { compareKeys } from "../../../select/keys.js";
import { limitsKey } from "../../../select/limits/lists.js";
import { rangeOfNames, type NameQuery } from "../scan.js";
import type { Readable } from "../search.js";

/** The first names behind the cursor, in order. A name may no longer be that of a limit. */
export async function limitNames(store: Readable, query: NameQuery): Promise<string[]> {
  const rows = await store.range({ ...rangeOfNames(limitsKey, query), limit: query.limit });
  const names = new Set([...rows.map(([, name]) => name as string), ...(await unlistedLimits(store, query))]);
  return [...names].sort(compareKeys).slice(0, query.limit);
}
