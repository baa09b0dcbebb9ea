/**
 * Reads who uses a limit and who waits at it, and finds the limits at which an operator has stopped runs.
 */
import { keyPart } from "../../protocol/frozen/limits.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { FindingOut, KeyUseOut, TakeLimitsOut, UseOut } from "../../protocol/http/inspection.ts";
import { boundOut } from "../../protocol/limits.ts";
import { stoppedText } from "../../runs/views/limits.ts";
import { keys } from "../../select/keys.ts";
import { listKey } from "../../select/limits/lists.ts";
import { holdersMax } from "../../select/limits/place.ts";
import { poolId, type Pool } from "../../select/limits/types.ts";
import type { State } from "../../select/types.ts";
import { membersMax } from "../inspect/problems.ts";
import type { Reader } from "../inspect/reader.ts";
import { sinceOf } from "../inspect/state.ts";
import { useOfPool } from "../inspect/takes.ts";
import { rangeOfNames, scan, successor, type NameQuery } from "../reading/scan.ts";
import type { Readable } from "../reading/search.ts";

const keysShownMax = 100;

interface UseQuery {
  /** The ID of the limit. */
  readonly name: string;
  readonly key?: string;
  /** The most waiters to list. */
  readonly limit: number;
}

/** A limit needs no state, because a take can bring a default value. */
export async function useOf(store: Readable, reader: Reader, { name, key, limit }: UseQuery): Promise<UseOut> {
  const { all, isComplete } = await keysInUse(store, name, reader.state(name)?.limit);
  // The limit of a definition stores a long key as its fingerprint.
  const exists = (one: string) => store.get(keys.pool(poolId({ limit: name, key: one }))) !== undefined;
  const Key = key === undefined ? all[0]?.Key : ([key, keyPart(key)].find(exists) ?? key);
  const pool = poolId(present({ limit: name, key: Key }));
  const own = reader.get<Pool>(keys.pool(pool))?.holders ?? [];
  // A take that has passed this limit and waits at a later one has its permit too.
  const holders = new Set([...own, ...(await firstOf(store, listKey("claims", pool), holdersMax))]);
  const waiters = await firstOf(store, listKey("queue", pool), limit);
  return present({
    InUse: all.reduce((sum, { InUse }) => sum + InUse, 0),
    Waiting: all.reduce((sum, { Waiting }) => sum + Waiting, 0),
    Keys: all.slice(0, keysShownMax),
    Key,
    Holders: [...holders].slice(0, holdersMax).map((id) => reader.party(id)),
    Waiters: waiters.map((id) => present({ Who: reader.party(id), Priority: reader.state(id)?.priority || undefined })),
    Complete: isComplete,
  });
}

/** The key with the longest queue comes first. */
async function keysInUse(store: Readable, id: string, limit: State["limit"]) {
  const root = keys.pool(poolId({ limit: id }));
  const all: KeyUseOut[] = [];
  const rest = await scan(store, root, { prefix: "", limit: Infinity }, (value, record) => {
    const pool = value as Pool;
    const key = record.slice(root.length);
    const use = useOfPool(present({ limit: id, key: key || undefined }), pool, limit);
    if (pool.used + pool.waiting + pool.restsUntilMs > 0) all.push({ ...use, Waiting: pool.waiting });
    return { id: key, full: false };
  });
  return { all: all.sort((a, b) => b.Waiting - a.Waiting || b.InUse - a.InUse), isComplete: rest === undefined };
}

/** The states of the first rows of a list. */
async function firstOf(store: Readable, list: string, limit: number): Promise<string[]> {
  const rows = limit === 0 ? [] : await store.range({ gte: list, lt: `${list}~`, limit });
  return rows.map(([, id]) => id as string);
}

/** The first limits behind the cursor at which takes wait. */
export function limitsWithQueues(store: Readable, query: NameQuery): Promise<string[]> {
  return limitsBelow(store, keys.row("queue\0"), query);
}

/** A page of the limits that no state defines, such as those of steps. They exist only while they count something. */
export async function listDefaults(store: Readable, reader: Reader, query: NameQuery): Promise<TakeLimitsOut> {
  const ids = await limitsBelow(store, keys.pool(""), query);
  const Limits: TakeLimitsOut["Limits"][number][] = [];
  for (const ID of ids.filter((id) => reader.state(id) === undefined)) {
    const gte = keys.pool(poolId({ limit: ID }));
    const [[, pool] = []] = await store.range({ gte, lt: successor(gte), limit: 1 });
    const bound = (pool as Pool | undefined)?.fallback;
    if (bound !== undefined) Limits.push({ ID, Limit: boundOut(bound) });
  }
  return { Limits, Cursor: ids[query.limit - 1] ?? null };
}

/** The IDs of limits that follow `root` in keys. The cost does not depend on the number of records of each. */
async function limitsBelow(store: Readable, root: string, query: NameQuery): Promise<string[]> {
  const ids: string[] = [];
  while (ids.length < query.limit) {
    const range = rangeOfNames(root, { ...query, cursor: ids.at(-1) ?? query.cursor });
    const [[row] = []] = await store.range({ ...range, limit: 1 });
    if (row === undefined) break;
    ids.push(row.slice(root.length, row.indexOf("\0", root.length)));
  }
  return ids;
}

/** The finding for a limit that is 0, for all keys or for some, while takes wait there. */
export async function stoppedOf(store: Readable, reader: Reader, id: string): Promise<FindingOut | undefined> {
  const state = reader.state(id);
  const limit = state?.limit;
  if (!state || !limit || (limit.count !== 0 && !limit.keys?.some(([, { count }]) => count === 0))) return undefined;
  const stopped = (await keysInUse(store, id, limit)).all.filter(({ Count, Waiting }) => Count === 0 && Waiting > 0);
  if (stopped[0] === undefined) return undefined;
  const first = await firstOf(store, listKey("queue", poolId(present({ limit: id, key: stopped[0].Key }))), membersMax);
  const Members = [...new Set(first)].filter((one) => reader.sees(one));
  const Error = stoppedText(id, limit.count === 0 ? [] : stopped.map(({ Key = "" }) => Key));
  return { Kind: "stopped", Since: sinceOf(reader, state), Members, Chan: id, Error };
}
