/**
 * Reads the lanes of a pool: whose turn it is, and which offer must yield. It changes nothing.
 *
 * Workers poll by type. So a run that waits for a worker holds up the later runs of its type, and no others.
 */
import { invariant } from "../../protocol/frozen/invariant.js";
import { peekState } from "../draft.js";
import { keys } from "../keys.js";
import type { Txn } from "../txn.js";
import type { StateId } from "../types.js";
import { firstInLane, firstRow, firstsOfLanes, laneOf, lastInLane, type LaneRow, type Row } from "./lists.js";
import type { PoolId, Ticket } from "./types.js";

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

/** The first take of each lane that is not held up, the best first. Only a shared pool lists them. */
function freeHeads(txn: Txn, pool: PoolId): LaneRow[] {
  return firstsOfLanes(txn, "lanes", pool)
    .filter((head) => !isHeldUp(txn, pool, head))
    .sort(byPosition);
}

/** Whether all that waits at the pool is held up by runs of other types than this state has. */
export function waitsForOtherTypes(txn: Txn, pool: PoolId, state: StateId): boolean {
  return firstInLane(txn, "turns", pool, laneOf(state)) === undefined && nextInTurn(txn, pool) === undefined;
}

/** The state of the worst open offer, if that comes after `first` in the order. */
export function offerBehind(txn: Txn, pool: PoolId, first: Row): StateId | undefined {
  const lasts = firstsOfLanes(txn, "offers", pool).flatMap(({ lane }) => lastInLane(txn, "offers", pool, lane) ?? []);
  const worst = lasts.sort(byPosition).at(-1);
  return worst && worst.position > first.position ? stateOf(txn, worst) : undefined;
}

/** The offer that yields from `dueMs` on, because no worker has come for its type. */
export interface Overdue {
  readonly state: StateId;
  readonly dueMs: number;
}

/** The offer that a take of this state gets next. Of a lane, the worst one yields, so that the lane keeps its order. */
export function overdueFor(txn: Txn, pool: PoolId, state: StateId): Overdue | undefined {
  const others = firstsOfLanes(txn, "offers", pool).filter(({ lane }) => lane !== laneOf(state));
  const all = others.map((best) => ({
    state: stateOf(txn, lastInLane(txn, "offers", pool, best.lane) ?? best),
    dueMs: peekState(txn, stateOf(txn, best))?.offer?.dueMs ?? Infinity,
  }));
  return all.sort((one, other) => one.dueMs - other.dueMs)[0];
}

/** The best take whose type has no open offer at this pool, and the offer of another type that stands in its way. */
export function contestAt(txn: Txn, pool: PoolId): (Overdue & { readonly rival: Ticket }) | undefined {
  const head = freeHeads(txn, pool).find(({ lane }) => firstInLane(txn, "offers", pool, lane) === undefined);
  if (head === undefined) return undefined;
  const rival = ticketOf(txn, head);
  const overdue = overdueFor(txn, pool, rival.state);
  return overdue && { ...overdue, rival };
}

function byPosition(one: Row, other: Row): number {
  return one.position < other.position ? -1 : 1;
}

function stateOf(txn: Txn, { key }: LaneRow): StateId {
  const state = txn.get<StateId>(key);
  invariant(state, "each key of the index has its row");
  return state;
}
