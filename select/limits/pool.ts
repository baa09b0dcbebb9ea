/**
 * Drafts of pools. A pool holds the sums of one key of a limit. An entry copies them, changes the copy, and writes it
 * once, at its end.
 *
 * A draft copies the value of its limit. So open a draft only when the rest of the entry can no longer change a limit.
 */
import { present } from "../../protocol/frozen/present.ts";
import { peekState, type DraftTxn } from "../states/draft.ts";
import { dueOf, keys } from "../keys.ts";
import { arm, disarm, wholeMs, type TimerTxn } from "../timers/timer.ts";
import type { Bound, Limit, Need } from "../types.ts";
import { fitsAt, recent, spreadOf, withStart } from "./starts.ts";
import type { Pool, PoolId } from "./types.ts";

export type PoolDraft = {
  -readonly [K in keyof Pool]-?: Pool[K] | (object extends Pick<Pool, K> ? undefined : never);
} & {
  readonly id: PoolId;
  readonly limit: Limit | undefined;
  changed: boolean;
};

/** The part of a transaction (txn.ts) that pools use. */
export interface PoolTxn extends DraftTxn, TimerTxn {
  readonly limits: {
    readonly pools: Map<PoolId, PoolDraft>;
    /** Pools in which a take may be able to move. */
    readonly due: Set<PoolDraft>;
  };
}

const empty: Pool = {
  used: 0,
  waiting: 0,
  waitingWeight: 0,
  replacing: 0,
  members: 0,
  starts: [],
  burst: [],
  restsUntilMs: 0,
  isWeighed: false,
  holders: [],
};

/** Opens a pool for reading. To change it, use {@link changePool}. */
export function openPool(txn: PoolTxn, id: PoolId): PoolDraft {
  const known = txn.limits.pools.get(id);
  if (known) return known;
  const record = txn.get<Pool>(keys.pool(id)) ?? empty;
  const [name = ""] = id.split("\0");
  const state = peekState(txn, name);
  // Spreading the record would take as long as all the rest of a take.
  const pool: PoolDraft = {
    id,
    limit: state?.limit,
    changed: false,
    used: record.used,
    waiting: record.waiting,
    waitingWeight: record.waitingWeight,
    replacing: record.replacing,
    members: record.members,
    starts: record.starts,
    burst: record.burst,
    restsUntilMs: record.restsUntilMs,
    isWeighed: record.isWeighed,
    holders: record.holders,
    fallback: record.fallback,
    restSeq: record.restSeq,
    impatientUntilMs: record.impatientUntilMs,
    deadlineKey: record.deadlineKey,
  };
  if ((pool.restSeq ?? 0) < (state?.restsEndedSeq ?? 0)) pool.restsUntilMs = 0;
  txn.limits.pools.set(id, pool);
  return pool;
}

/** Opens a pool for a change, and marks it as due, so that the entry serves its queue afterwards. */
export function changePool(txn: PoolTxn, id: PoolId): PoolDraft {
  const pool = openPool(txn, id);
  pool.changed = true;
  txn.limits.due.add(pool);
  return pool;
}

const noLimit: Bound = { count: null };

export function boundOf({ id, limit, fallback }: Pick<PoolDraft, "id" | "limit" | "fallback">): Bound {
  const key = id.slice(id.indexOf("\0") + 1);
  return limit?.keys?.find(([one]) => one === key)?.[1] ?? limit ?? fallback ?? noLimit;
}

export function isRate(pool: PoolDraft): boolean {
  return boundOf(pool).periodMs !== undefined;
}

/** Whether the pool stands still: then no take passes, and none is dropped or replaced. */
export function isStopped(pool: PoolDraft, nowMs: number): boolean {
  return boundOf(pool).count === 0 || pool.restsUntilMs > nowMs;
}

/**
 * The time from which a take with this need can pass. A high rate is spread over its period, except for a take that may
 * be dropped: that take counts against the whole period.
 */
export function opensAt(pool: PoolDraft, { weight = 1, full }: Need, nowMs: number): number {
  const bound = boundOf(pool);
  const spread = pool.isWeighed || full === "drop" ? undefined : spreadOf(bound);
  const partAt = spread ? fitsAt(spread, { used: pool.used, starts: pool.burst }, { weight, nowMs }) : nowMs;
  return Math.max(pool.restsUntilMs, fitsAt(bound, pool, { weight, nowMs }), partAt);
}

/** Whether the pool has no room for a new take once all waiting takes have passed. */
export function isFull(pool: PoolDraft, { weight = 1 }: Need, nowMs: number): boolean {
  const load = { used: pool.used + pool.waitingWeight, starts: pool.starts };
  return fitsAt(boundOf(pool), load, { weight, nowMs }) > nowMs;
}

/** Whether the limit has become too low for a weight that the pool counts already. */
export function isExceeded(pool: PoolDraft, { weight = 1 }: Pick<Need, "weight">, nowMs: number): boolean {
  return fitsAt(boundOf(pool), { used: pool.used - weight, starts: pool.starts }, { weight, nowMs }) > nowMs;
}

export function addStart(pool: PoolDraft, { atMs, weight }: { atMs: number; weight: number }): void {
  pool.starts = withStart(pool.starts, [atMs, weight]);
  if (!pool.isWeighed && spreadOf(boundOf(pool))) pool.burst = withStart(pool.burst, [atMs, weight]);
}

/**
 * Stores or deletes a changed pool. A pool has at most one deadline: the time at which its first take can pass, or at
 * which it has nothing left to count.
 * @param first the need of the take whose turn it is
 * @param yieldsAtMs when an offer must yield
 */
export function sealPool(txn: PoolTxn, pool: PoolDraft, first: Need | undefined, yieldsAtMs: number): void {
  const { nowMs } = txn;
  const bound = boundOf(pool);
  pool.starts = recent(pool.starts, bound, nowMs);
  pool.burst = recent(pool.burst, spreadOf(bound) ?? noLimit, nowMs);
  if (pool.restsUntilMs <= nowMs) pool.restsUntilMs = 0;
  if (pool.restsUntilMs === 0) pool.restSeq = undefined;
  if ((pool.impatientUntilMs ?? 0) <= nowMs) pool.impatientUntilMs = undefined;
  const dueMs = Math.min(dueMsOf(txn, pool, first), yieldsAtMs, pool.impatientUntilMs ?? Infinity);
  setDeadline(txn, pool, dueMs);
  const isEmpty = pool.used + pool.waiting + pool.members === 0 && dueMs === Infinity;
  if (isEmpty) txn.del(keys.pool(pool.id));
  else txn.put(keys.pool(pool.id), recordOf(pool));
}

function dueMsOf({ nowMs, limits }: PoolTxn, pool: PoolDraft, first: Need | undefined): number {
  // The pool is still due only if the entry has used up its moves, so the next entry continues at once.
  if (first && limits.due.has(pool)) return nowMs;
  // After a rest, a take may replace or displace others although it does not fit.
  if (pool.restsUntilMs > nowMs) return pool.restsUntilMs;
  if (first) return opensAt(pool, first, nowMs);
  const [lastMs = Infinity] = pool.starts.at(-1) ?? [];
  return lastMs + (boundOf(pool).periodMs ?? 0);
}

function setDeadline(txn: PoolTxn, pool: PoolDraft, dueMs: number): void {
  const { deadlineKey: old } = pool;
  const isArmed = old !== undefined && txn.get(old) !== undefined;
  if (isArmed && dueOf(old) === wholeMs(dueMs)) return;
  if (isArmed) disarm(txn, old);
  pool.deadlineKey = dueMs === Infinity ? undefined : arm(txn, wholeMs(dueMs), { kind: "pool", pool: pool.id });
}

/** Leaves out absent properties: equal pools must have equal bytes on all replicas. */
function recordOf(pool: PoolDraft): Pool {
  const { used, waiting, waitingWeight, replacing, members, starts, burst, restsUntilMs, isWeighed, holders } = pool;
  return present({
    used,
    waiting,
    waitingWeight,
    replacing,
    members,
    starts,
    burst,
    restsUntilMs,
    isWeighed,
    holders,
    fallback: pool.fallback,
    restSeq: pool.restSeq,
    impatientUntilMs: pool.impatientUntilMs,
    deadlineKey: pool.deadlineKey,
  });
}
