/**
 * The records of limits. select/types.ts has what states and cases say about limits.
 */
import type { Bound, Need, StateId } from "../types.js";

/** The ID of the limit's state, `\0`, and the key. */
export type PoolId = string;

export function poolId({ limit, key = "" }: Pick<Need, "limit" | "key">): PoolId {
  return `${limit}\0${key}`;
}

/** What a need and a place have in common. */
export type Share = Pick<Need, "limit" | "key" | "weight">;

export function shareOf({ limit, key, weight }: Share): Share {
  return { limit, ...(key !== undefined && { key }), ...(weight !== undefined && { weight }) };
}

/** Weights that have started, by time, the oldest first. */
export type Starts = readonly (readonly [atMs: number, weight: number])[];

/** The sums of one key of a limit. It has a record only while it counts something. */
export interface Pool {
  /** The weight of places and claims. At a rate these are reserved, and have not started. */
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
  /** The value while the limit has no state. */
  readonly fallback?: Bound;
  /** Key of the armed `pool` deadline. */
  readonly deadlineKey?: string;
}

/** A take that waits. It passes its limits in order: it has claims on those behind it, and stands in the queue of the next. */
export interface Ticket {
  /** That of its select. */
  readonly seq: number;
  readonly state: StateId;
  readonly priority: number;
  /** The life of its state: a lower one is older. */
  readonly age: number;
  /** The needs that its state lacks. Only one that replaces others has `full`, or one that a full limit would have dropped. */
  readonly needs: readonly Need[];
  /** Its number in the queue of each limit that it has reached: its age in the first, and its arrival in the others. */
  readonly ranks: readonly number[];
}
