/**
 * The records of limits. select/types.ts has what states and cases say about limits.
 */
import { readRuleId } from "../../protocol/frozen/limits.js";
import { splitId } from "../../protocol/frozen/names.js";
import type { Bound, Need, StateId } from "../types.js";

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
  /** The sequence number of its last rest. From cluster version 4 on, as is the next. */
  readonly restSeq?: number;
  /** Until then, a run that a worker refuses loses its turn at once (offer.ts). */
  readonly impatientUntilMs?: number;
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
  /** That of its state. From cluster version 4 on, as are the next three. */
  readonly arrival?: number;
  /** In a shared pool, it has a row in the lane of its type too. */
  readonly hasLane?: true;
  /** Its places will be an offer, which is due after this time. `ranks` are those of an earlier take of its run. */
  readonly yields?: { readonly afterMs: number; readonly ranks?: readonly number[] };
  /** When a worker has made this take. Absent: it came with the start. */
  readonly checkedAtMs?: number;
}

/** A take or a place that can be replaced. */
export type Member = Pick<Ticket, "age" | "arrival" | "seq" | "state">;
