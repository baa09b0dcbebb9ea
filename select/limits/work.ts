/**
 * The work on limits that the handlers of an entry note for admit.ts. A refusal drops it with the transaction.
 */
import type { Rest } from "../command.ts";
import type { Draft } from "../states/draft.ts";
import type { Offer, Place, Select, StateId } from "../types.ts";
import type { PoolDraft } from "./pool.ts";
import type { PoolId } from "./types.ts";

/** A select with a take, and its state. */
export interface Taker {
  readonly draft: Draft;
  readonly select: Select;
}

/**
 * What happens to a place. `free` releases it. `spend` turns a place at a rate into a start, and keeps any other place.
 * `end` spends a place at a rate, and frees any other. Undefined keeps it.
 */
export type Fate = "free" | "spend" | "end" | undefined;

export interface Release {
  readonly draft: Draft;
  readonly how: (place: Place) => Fate;
}

/** The places at rates with these names are spent after a time. */
export interface LateSpend {
  readonly draft: Draft;
  readonly names: ReadonlySet<string>;
  readonly afterMs: number;
}

export class LimitWork {
  readonly releases: Release[] = [];
  readonly lateSpends: LateSpend[] = [];
  readonly rests: Rest[] = [];
  /** Limits with a new value. The keys up to `after` have been looked at. */
  readonly changed: { readonly limit: StateId; readonly after?: PoolId }[] = [];
  /** Pools whose deadline is due. */
  readonly woken: PoolId[] = [];
  readonly arrivals: Taker[] = [];
  /** The `seq` of each select with a take that no longer waits. */
  readonly withdrawn: number[] = [];
  /** States with an offer whose holder has committed. */
  readonly confirmed = new Set<Draft>();
  /** The offers that end in this entry. */
  readonly ended = new Map<Draft, Offer>();
  /** The `seq` of each take that would replace others, and that no worker has checked. */
  readonly unchecked: number[] = [];
  readonly pools = new Map<PoolId, PoolDraft>();
  readonly due = new Set<PoolDraft>();
}
