/**
 * Loads the indexes that the engine keeps in memory (pending states, parked demands and the lists of limits) from the records of a store.
 */
import type { Engine } from "../../select/machine.ts";
import type { PendingRecord } from "../../select/leases/pending.ts";
import type { Demand } from "../../select/types.ts";
import type { Store } from "../storage.ts";

/** Records read at once. */
const loadPage = 10_000;

export async function loadIndexes(store: Pick<Store, "range">, machine: Engine): Promise<void> {
  const pending: [number, PendingRecord][] = [];
  for await (const [key, record] of recordsBetween(store, "p\0", "p\u0001"))
    pending.push([Number(key.slice(2)), record as PendingRecord]);
  const demands: Demand[] = [];
  for await (const [, demand] of recordsBetween(store, "q\0", "q\u0001")) demands.push(demand as Demand);
  const rows: string[] = [];
  for await (const [key] of recordsBetween(store, "l\0", "l\u0001")) rows.push(key);
  machine.load(pending, demands, rows);
}

/** The records from the key `first` to below `lt`, page by page. */
export async function* recordsBetween(
  store: Pick<Store, "range">,
  first: string,
  lt: string,
): AsyncGenerator<[string, unknown]> {
  for (let gte = first; ;) {
    const page = await store.range({ gte, lt, limit: loadPage });
    yield* page;
    const last = page.at(-1);
    if (last === undefined || page.length < loadPage) return;
    gte = `${last[0]}\0`;
  }
}
