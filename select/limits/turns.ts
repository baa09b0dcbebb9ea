/**
 * Reads the lanes of a pool to find whose turn it is, and which offer must yield. This file changes nothing.
 *
 * Workers poll by type. So a run that waits for a worker holds up the later runs of its type, and no others.
 */
import { invariant } from "../../protocol/frozen/invariant.ts";
import { peekState } from "../states/draft.ts";
import { keys } from "../keys.ts";
import type { Txn } from "../txn.ts";
import type { Need, StateId } from "../types.ts";
import { firstInLane, firstRow, firstsOfLanes, laneKey, laneOf, lastInLane, listKey, someRows } from "./lists.ts";
import { hasAnyClaim, type LaneRow, type Row } from "./lists.ts";
import { isShared, poolId, type PoolId, type Ticket } from "./types.ts";

export function ticketOf(txn: Txn, { seq }: Row): Ticket {
  const ticket = txn.get<Ticket>(keys.ticket(seq));
  invariant(ticket, "a row outlived its ticket");
  return ticket;
}

/** The first take of the queue that does not wait for the turn of an earlier run. */
export function nextInTurn(txn: Txn, pool: PoolId): Row | undefined {
  const first = firstRow(txn, "queue", pool);
  if (first === undefined || !isHeldUp(txn, pool, { ...first, lane: laneOf(ticketOf(txn, first).state) })) return first;
  return freeHeads(txn, pool)[0];
}

function isHeldUp(txn: Txn, pool: PoolId, { lane, position }: Pick<LaneRow, "lane" | "position">): boolean {
  const turn = firstInLane(txn, "turns", pool, lane);
  return turn !== undefined && turn.position < position;
}

/** The first take of each lane that is not held up, the best first. Only a shared pool has such lanes. */
function freeHeads(txn: Txn, pool: PoolId): LaneRow[] {
  return firstsOfLanes(txn, "lanes", pool)
    .filter((head) => !isHeldUp(txn, pool, head))
    .sort(byPosition);
}

/** Whether all takes that wait at the pool are held up by runs whose type differs from that of this state. */
export function waitsForOtherTypes(txn: Txn, pool: PoolId, state: StateId): boolean {
  return firstInLane(txn, "turns", pool, laneOf(state)) === undefined && nextInTurn(txn, pool) === undefined;
}

/** The state of the worst open offer, if that comes after `first` in the order. */
export function offerBehind(txn: Txn, pool: PoolId, first: Row): StateId | undefined {
  const lasts = firstsOfLanes(txn, "offers", pool).flatMap(({ lane }) => lastInLane(txn, "offers", pool, lane) ?? []);
  const worst = lasts.sort(byPosition).at(-1);
  return worst && worst.position > first.position ? stateOf(txn, worst) : undefined;
}

/** A run that makes way from `dueMs` on, because no worker has come for its type. */
export interface Overdue {
  readonly state: StateId;
  readonly dueMs: number;
  /**
   * Set if the run has a claim here instead of an offer. At a later limit, it waits behind a run of its type that no
   * worker has seen.
   */
  readonly claim?: Ticket;
}

/** The search for stalled claims reads at most this many tickets of a list, so that an entry stays short. */
const claimsMax = 16;

/**
 * The run that makes way next for a take of this state. Within a lane that is the last run, so the lane keeps its
 * order.
 */
export function overdueFor(txn: Txn, pool: PoolId, state: StateId): Overdue | undefined {
  const claims = someRows(txn, listKey("claims", pool), "last", claimsMax)
    .map((row) => ticketOf(txn, row))
    .filter(({ yields }) => yields !== undefined)
    .map((claim) => ({ state: claim.state, dueMs: stalledFromMs(txn, claim), claim }));
  const offers = firstsOfLanes(txn, "offers", pool).map((best) => ({
    state: stateOf(txn, lastInLane(txn, "offers", pool, best.lane) ?? best),
    dueMs: dueMsOf(txn, best),
  }));
  const others = [...claims, ...offers].filter((one) => laneOf(one.state) !== laneOf(state) && one.dueMs < Infinity);
  return others.sort((one, other) => one.dueMs - other.dueMs)[0];
}

/** The time from which the ticket counts as stalled: a run ahead of it in its lane has waited too long for a worker. */
function stalledFromMs(txn: Txn, { needs, ranks, state }: Ticket): number {
  const pool = poolId(needs[ranks.length - 1] as Need);
  const unseen = [firstInLane(txn, "turns", pool, laneOf(state)), firstInLane(txn, "offers", pool, laneOf(state))];
  return Math.min(...unseen.map((row) => (row ? dueMsOf(txn, row) : Infinity)));
}

function dueMsOf(txn: Txn, row: LaneRow): number {
  return peekState(txn, stateOf(txn, row))?.offer?.dueMs ?? Infinity;
}

/** The shared pools at which takes have claims while they wait here behind a run that no worker has seen. */
export function poolsOfStalled(txn: Txn, pool: PoolId): PoolId[] {
  // Most takes need one limit, and then no ticket has to be read.
  if (!hasAnyClaim(txn)) return [];
  const unseen = [...firstsOfLanes(txn, "turns", pool), ...firstsOfLanes(txn, "offers", pool)];
  const lists = unseen.map(({ lane }) => (isShared(pool) ? laneKey("lanes", pool, lane) : listKey("queue", pool)));
  const tickets = lists.flatMap((list) => someRows(txn, list, "first", claimsMax)).map((row) => ticketOf(txn, row));
  return tickets.flatMap(({ needs, ranks }) => needs.slice(0, ranks.length - 1).map(poolId)).filter(isShared);
}

/** The best take whose type has no open offer at this pool, and the run of another type that stands in its way. */
export function contestAt(txn: Txn, pool: PoolId): (Overdue & { readonly rival: Ticket }) | undefined {
  const heads = freeHeads(txn, pool).filter(({ lane }) => firstInLane(txn, "offers", pool, lane) === undefined);
  const contests = heads.flatMap((head) => {
    const rival = ticketOf(txn, head);
    const overdue = overdueFor(txn, pool, rival.state);
    return overdue ? { ...overdue, rival } : [];
  });
  return contests.sort((one, other) => one.dueMs - other.dueMs)[0];
}

function byPosition(one: Row, other: Row): number {
  return one.position < other.position ? -1 : 1;
}

function stateOf(txn: Txn, { key }: LaneRow): StateId {
  const state = txn.get<StateId>(key);
  invariant(state, "each key of the index has its row");
  return state;
}
