/**
 * The records of limits. select/types.ts has what states and cases say about limits.
 */
import { readRuleId } from "../../protocol/frozen/limits.ts";
import { splitId } from "../../protocol/frozen/names.ts";
import type { Bound, Need, StateId } from "../types.ts";

/** The ID of the limit's state, `\0`, and the key. */
export type PoolId = string;

export function poolId({ limit, key = "" }: Pick<Need, "limit" | "key">): PoolId {
  return `${limit}\0${key}`;
}

/** Whether runs of several types can meet at this pool, because definitions share its limit. */
export function isShared(pool: PoolId): boolean {
  return readRuleId(splitId(pool.slice(0, pool.indexOf("\0"))).id)?.isShared === true;
}

/** What a need and a place have in common. */
export type Share = Pick<Need, "limit" | "key" | "weight">;

export function isSamePool(one: Pick<Need, "limit" | "key">, other: Need): boolean {
  return one.limit === other.limit && one.key === other.key;
}

export function shareOf({ limit, key, weight }: Share): Share {
  return { limit, ...(key !== undefined && { key }), ...(weight !== undefined && { weight }) };
}

/** Weights that have started, by time, the oldest first. */
export type Starts = readonly (readonly [atMs: number, weight: number])[];

/** The sums of one key of a limit. A pool has a record only while it counts something. */
export interface Pool {
  /** The weight of places and claims. At a rate, this weight is reserved and has not started yet. */
  readonly used: number;
  /** The takes in its queue, and their weight. */
  readonly waiting: number;
  readonly waitingWeight: number;
  /** The takes in its queue that replace others. */
  readonly replacing: number;
  /** The takes and places that can be replaced. */
  readonly members: number;
  /** The starts of the last period, and those of the last part of a period over which a high rate is spread. */
  readonly starts: Starts;
  readonly burst: Starts;
  /** Nothing passes before this time. */
  readonly restsUntilMs: number;
  /** A take has had a weight, so the rate is not spread. */
  readonly isWeighed: boolean;
  /** Some states that have places, for inspections. A state is here once for each of its places. */
  readonly holders: readonly StateId[];
  /** The value of the limit while no state defines it. */
  readonly fallback?: Bound;
  /** The sequence number of the pool's last rest. */
  readonly restSeq?: number;
  /** Until this time, a run that a worker refuses loses its turn at once (offer.ts). */
  readonly impatientUntilMs?: number;
  /** Key of the armed `pool` deadline. */
  readonly deadlineKey?: string;
}

/**
 * A waiting take. It passes its limits in order: it has claims at those that it has passed, and waits at the next one.
 */
export interface Ticket {
  /** The `seq` of the select that has the take. */
  readonly seq: number;
  readonly state: StateId;
  readonly priority: number;
  /** The life of its state: a lower one is older. */
  readonly age: number;
  /**
   * The needs for which the state has no place yet. A need keeps `full` only if it replaces others, or if a full limit
   * would have dropped it.
   */
  readonly needs: readonly Need[];
  /**
   * The rank of the take in each queue that it has reached: its age in the first, and its time of arrival in the
   * others.
   */
  readonly ranks: readonly number[];
  /** The `arrival` of its state. */
  readonly arrival?: number;
  /** In a shared pool, the ticket also has a row in the lane of its type. */
  readonly hasLane?: true;
  /**
   * Set if the places will be an offer, which yields after `afterMs`. `ranks` come from an earlier take of the same
   * run.
   */
  readonly yields?: { readonly afterMs: number; readonly ranks?: readonly number[] };
  /** When a worker has made this take. Absent if the take came with the start of the run. */
  readonly checkedAtMs?: number;
}

/** A take or a place that can be replaced. */
export type Member = Pick<Ticket, "age" | "arrival" | "seq" | "state">;
