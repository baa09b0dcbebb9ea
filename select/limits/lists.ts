/**
 * The sorted lists of a pool. Each row is a record: its key contains its position, and its value is the ID of a state.
 *
 * The engine cannot scan records, so it also keeps the keys in memory. A refusal cannot restore that index. So change a
 * list only when the entry can no longer be refused.
 */
import { isOfLimit } from "../../protocol/frozen/limits.ts";
import { peekState } from "../states/draft.ts";
import { keys, pad, padPriority } from "../keys.ts";
import type { Txn } from "../txn.ts";
import type { StateId } from "../types.ts";
import type { Member, PoolId, Ticket } from "./types.ts";

/**
 * - `queue`: the takes that wait here, the best first.
 * - `claims`: the takes that have passed, and wait at a later limit, in the same order.
 * - `members`: the takes and places that can be replaced, the oldest first.
 */
export type List = "queue" | "claims" | "members";

/** The beginning of the keys of all rows of a list. */
export function listKey(list: List | LaneList, pool: PoolId): string {
  return keys.row(`${list}\0${pool}\0`);
}

/**
 * The position of the ticket in the queue of its need number `at`. Positions sort as strings: by priority, then by
 * rank.
 */
export function positionOf({ priority, ranks, seq }: Ticket, at: number): string {
  return padPriority(priority) + pad(ranks[at] ?? 0) + pad(seq);
}

export function agePosition({ age, arrival, seq }: Member): string {
  return pad(arrival ?? age) + pad(seq);
}

export interface Row {
  readonly position: string;
  /** The `seq` of the select that has the take. */
  readonly seq: number;
}

export function firstRow(txn: Txn, list: List, pool: PoolId): Row | undefined {
  const prefix = listKey(list, pool);
  return rowOf(prefix, txn.rows.after(prefix));
}

export function lastRow(txn: Txn, list: List, pool: PoolId): Row | undefined {
  const prefix = listKey(list, pool);
  return rowOf(prefix, txn.rows.before(`${prefix}~`));
}

/** Whether any take, at any pool, has passed one limit and waits at a later one. */
export function hasAnyClaim(txn: Txn): boolean {
  const prefix = keys.row("claims\0");
  return txn.rows.after(prefix)?.startsWith(prefix) ?? false;
}

/** Up to `max` rows whose keys have this prefix, from one end of their list. */
export function someRows(txn: Txn, prefix: string, from: "first" | "last", max: number): Row[] {
  const rows: Row[] = [];
  for (let key: string | undefined = from === "first" ? prefix : `${prefix}~`; rows.length < max;) {
    key = from === "first" ? txn.rows.after(key) : txn.rows.before(key);
    const row = rowOf(prefix, key);
    if (key === undefined || row === undefined) break;
    rows.push(row);
  }
  return rows;
}

function rowOf(prefix: string, key: string | undefined): Row | undefined {
  if (!key?.startsWith(prefix)) return undefined;
  return { position: key.slice(prefix.length), seq: Number(key.slice(-pad(0).length)) };
}

/**
 * Lists that have one lane for each type of run. A lane has the order of the queue.
 * - `lanes`: a second row for each take of the queue, if several types share the pool.
 * - `offers`: the runs that have a place, and wait for a worker.
 * - `turns`: the runs that have yielded their place, and wait for a worker.
 */
export type LaneList = "lanes" | "offers" | "turns";

export interface LaneRow extends Row {
  readonly key: string;
  readonly lane: string;
}

/** The lane of a state is its type, with the namespace and the slash. Given a lane, this function returns that lane. */
export function laneOf(state: StateId): string {
  return state.slice(0, state.indexOf("/") + 1);
}

/** The beginning of the keys of all rows in the lane of this state. */
export function laneKey(list: LaneList, pool: PoolId, state: StateId): string {
  return `${listKey(list, pool)}${laneOf(state)}\0`;
}

export function firstInLane(txn: Txn, list: LaneList, pool: PoolId, lane: string): LaneRow | undefined {
  const prefix = laneKey(list, pool, lane);
  return laneRowOf(prefix, txn.rows.after(prefix));
}

export function lastInLane(txn: Txn, list: LaneList, pool: PoolId, lane: string): LaneRow | undefined {
  const prefix = laneKey(list, pool, lane);
  return laneRowOf(prefix, txn.rows.before(`${prefix}~`));
}

/** The first row of each lane. */
export function firstsOfLanes(txn: Txn, list: LaneList, pool: PoolId): LaneRow[] {
  const prefix = listKey(list, pool);
  const firsts: LaneRow[] = [];
  for (let row = laneRowOf(prefix, txn.rows.after(prefix)); row;) {
    firsts.push(row);
    row = laneRowOf(prefix, txn.rows.after(`${laneKey(list, pool, row.lane)}~`));
  }
  return firsts;
}

function laneRowOf(prefix: string, key: string | undefined): LaneRow | undefined {
  if (!key?.startsWith(prefix)) return undefined;
  const [lane = "", position = ""] = key.split("\0").slice(-2);
  return { key, lane, position, seq: Number(key.slice(-pad(0).length)) };
}

/** The next pool of the limit that has a queue. */
export function nextQueue(txn: Txn, limit: StateId, after: PoolId | undefined): PoolId | undefined {
  const all = keys.row("queue\0");
  const ofLimit = keys.row(`queue\0${limit}\0`);
  const key = txn.rows.after(after === undefined ? ofLimit : `${listKey("queue", after)}~`);
  return key?.startsWith(ofLimit) ? key.slice(all.length, key.lastIndexOf("\0")) : undefined;
}

/** The beginning of the keys of the rows that name the limits for takes. */
export const limitsKey = keys.row("limits\0");

/**
 * Keeps the list of limits for takes up to date: adds the row of this state if it is such a limit, and else removes it.
 */
export function listLimit(txn: Txn, id: StateId): void {
  if (isOfLimit(id)) return;
  if (peekState(txn, id)?.limit === undefined) removeRow(txn, limitsKey + id);
  else if (txn.get(limitsKey + id) === undefined) addRow(txn, limitsKey + id, id);
}

export function addRow(txn: Txn, key: string, state: StateId): void {
  txn.put(key, state);
  txn.rows.add(key, 0);
}

/** @returns whether the row existed */
export function removeRow(txn: Txn, key: string): boolean {
  const wasThere = txn.rows.remove(key);
  if (wasThere) txn.del(key);
  return wasThere;
}
