/**
 * Moves the takes of an entry: releases places, serves the queues that may have room, and lets new takes arrive.
 *
 * All of this happens after the last possible refusal of the entry, because it changes an index in memory, which a
 * refusal could not restore. README.md explains the terms: pool, ticket, claim, offer and turn.
 */
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { Rest } from "../command.ts";
import { openState } from "../states/draft.ts";
import { closeIfOpen } from "../states/end.ts";
import { keys } from "../keys.ts";
import { resolveTake } from "../select.ts";
import { arm } from "../timers/timer.ts";
import type { Steps, Txn } from "../txn.ts";
import type { Need, StateId } from "../types.ts";
import { firstRow, lastRow, listKey, listLimit, nextQueue, type Row } from "./lists.ts";
import { memberOf, removeMember } from "./members.ts";
import { dropEnded, patienceMs, yieldOffer } from "./offer.ts";
import { release, spendLater } from "./place.ts";
import { boundOf, changePool, isExceeded, isStopped, openPool, opensAt, sealPool, type PoolDraft } from "./pool.ts";
import { arrive, currentNeed, makeWay, pass, sendToWorker, stepBack, takerOf, withdrawTicket } from "./ticket.ts";
import { contestAt, nextInTurn, offerBehind, poolsOfStalled, ticketOf } from "./turns.ts";
import { poolId, type PoolId, type Ticket } from "./types.ts";
import type { Taker } from "./work.ts";

/** One entry makes at most this many moves, so that it stays short. A deadline of the pool continues the work. */
export const movesMax = 200;
/** When a limit changes, one entry looks at this many of its keys. A deadline continues with the others. */
const keysMax = 100;

/**
 * Does all the work on limits that the handlers of the entry have noted in `txn.limits`.
 *
 * Takes that already wait are served before each new take. So a state that frees a place and takes again does not
 * overtake them.
 */
export function* admit(txn: Txn): Steps<void> {
  const { releases, rests, changed, woken, arrivals, due, lateSpends } = txn.limits;
  for (const rest of rests.splice(0)) applyRest(txn, rest);
  for (const one of releases.splice(0)) {
    release(txn, one);
    if (txn.endsStep()) yield;
  }
  for (const pool of woken.splice(0)) changePool(txn, pool);
  for (const { limit, after } of changed.splice(0)) {
    listLimit(txn, limit);
    reconsider(txn, limit, after);
  }
  for (const one of lateSpends.splice(0)) spendLater(txn, one);
  const takers = arrivals
    .splice(0)
    .sort((a, b) => (b.draft.now.priority ?? 0) - (a.draft.now.priority ?? 0))
    .values();
  // Each round does the first kind of work that is left, because any step can create work of an earlier kind.
  for (let moves = 0; ;) {
    if (txn.endsStep()) yield;
    if (withdrawNext(txn)) continue;
    if (moves < movesMax && due.size > 0) {
      moves += serveNextPool(txn);
      continue;
    }
    if (checkNext(txn)) continue;
    if (admitNext(txn, takers)) continue;
    if (!dropNextOffer(txn)) return;
  }
}

/** Removes the ticket of one select that no longer waits. @returns false if there is none */
function withdrawNext(txn: Txn): boolean {
  const seq = txn.limits.withdrawn.pop();
  if (seq === undefined) return false;
  withdrawTicket(txn, seq);
  return true;
}

/** Makes one move at the first pool that is due. A pool without a move is no longer due. @returns the number of moves */
function serveNextPool(txn: Txn): 0 | 1 {
  const { due } = txn.limits;
  const pool = due.values().next().value;
  invariant(pool, "a pool is due");
  if (serve(txn, pool)) return 1;
  due.delete(pool);
  return 0;
}

/**
 * Sends one run to a worker if its take still waits and would replace others, because only a worker's take may do that.
 * @returns false if no such take is left
 */
function checkNext(txn: Txn): boolean {
  const seq = txn.limits.unchecked.pop();
  if (seq === undefined) return false;
  const waiting = txn.get<Ticket>(keys.ticket(seq));
  if (waiting) sendToWorker(txn, waiting);
  return true;
}

/** Lets one new take arrive at its limits. @returns false if there is none */
function admitNext(txn: Txn, takers: Iterator<Taker, undefined>): boolean {
  const taker = takers.next().value;
  if (taker === undefined) return false;
  arrive(txn, taker);
  return true;
}

/** Drops one offer that has ended, and that no new take of its run has continued. @returns false if there is none */
function dropNextOffer(txn: Txn): boolean {
  const draft = txn.limits.ended.keys().next().value;
  if (draft === undefined) return false;
  dropEnded(txn, draft);
  return true;
}

/**
 * Begins or ends a rest, during which no take passes a pool. The engine cannot list all keys of a limit. So it notes
 * the end of all rests in the limit's state, and each pool compares itself with that note when it is opened.
 */
function applyRest(txn: Txn, rest: Rest): void {
  if (rest.forMs !== null) {
    const pool = changePool(txn, poolId(rest));
    pool.restsUntilMs = Math.max(pool.restsUntilMs, txn.nowMs + rest.forMs);
    pool.restSeq = txn.nextSeq();
    return;
  }
  const limit = rest.key === undefined ? openState(txn, rest.limit) : undefined;
  if (limit?.now.limit) {
    limit.now.restsEndedSeq = txn.nextSeq();
    limit.quiet = true;
    txn.limits.changed.push({ limit: limit.id });
  }
  changePool(txn, poolId(rest)).restsUntilMs = 0;
}

/** Writes each changed pool, with the deadline at which its next take can move. */
export function sealPools(txn: Txn): void {
  // A pool's deadline also depends on the later pools at which its claims wait, so it changes with them.
  for (const { id, changed } of [...txn.limits.pools.values()])
    for (const other of changed ? poolsOfStalled(txn, id) : []) openPool(txn, other).changed = true;
  for (const pool of txn.limits.pools.values()) {
    if (!pool.changed) continue;
    const first = nextInTurn(txn, pool.id);
    const contest = first && !isStopped(pool, txn.nowMs) ? contestAt(txn, pool.id) : undefined;
    const yieldsAtMs = Math.max(txn.nowMs, contest?.dueMs ?? Infinity);
    sealPool(txn, pool, first && currentNeed(ticketOf(txn, first)), yieldsAtMs);
  }
}

/**
 * The value of a limit has changed, so each of its pools with a queue must be served. Many pools take several entries.
 */
function reconsider(txn: Txn, limit: StateId, after: PoolId | undefined): void {
  for (let count = 0, pool = nextQueue(txn, limit, after); pool !== undefined; pool = nextQueue(txn, limit, pool)) {
    changePool(txn, pool);
    count += 1;
    if (count < keysMax) continue;
    arm(txn, txn.nowMs, { kind: "limit", limit, after: pool });
    return;
  }
}

/**
 * Makes one move at a pool: replaces a member, lets the first take pass, or makes room for that take.
 * @returns false if no move is possible
 */
function serve(txn: Txn, pool: PoolDraft): boolean {
  if (pool.waiting === 0 || isStopped(pool, txn.nowMs)) return false;
  if (pool.replacing > 0 && pool.members > (boundOf(pool).count ?? Infinity)) {
    replaceOldest(txn, pool.id);
    return true;
  }
  const first = nextInTurn(txn, pool.id);
  if (first === undefined) return false;
  const ticket = ticketOf(txn, first);
  if (opensAt(pool, currentNeed(ticket), txn.nowMs) > txn.nowMs)
    return displace(txn, pool.id, first) || takeOffer(txn, pool.id, first);
  const lost = ticket.needs.slice(0, ticket.ranks.length - 1).find((need) => isVoid(txn, need));
  // The worst claim there is removed first, because the lowered limit may still have room for this take.
  if (lost) return displace(txn, poolId(lost));
  pass(txn, ticket);
  return true;
}

/** Whether the limit of this claim has been lowered or stopped since the take has passed it. */
function isVoid(txn: Txn, claim: Need): boolean {
  const pool = openPool(txn, poolId(claim));
  return isStopped(pool, txn.nowMs) || isExceeded(pool, claim, txn.nowMs);
}

/**
 * Sends the last take that has a claim at this pool back into the pool's queue.
 * @param first a take that does not fit. It never displaces the claim of a take that comes before it.
 * @returns whether a claim was removed
 */
function displace(txn: Txn, pool: PoolId, first?: Row): boolean {
  const worst = lastRow(txn, "claims", pool);
  if (worst === undefined || (first && worst.position < first.position)) return false;
  const ticket = ticketOf(txn, worst);
  const at = ticket.needs.findIndex((need) => poolId(need) === pool);
  stepBack(txn, ticket, at);
  return true;
}

/**
 * Makes room for `first`, which does not fit, at the cost of a run that has its places but has not begun (an offer).
 *
 * An offer yields to a take that comes before it in the order. If no worker has come for the offer, it also yields to a
 * run of another type that can begin. A worker must have seen that run recently. Otherwise an outage of all workers
 * would change the order.
 *
 * @returns whether anything has moved
 */
function takeOffer(txn: Txn, pool: PoolId, first: Row): boolean {
  const worse = offerBehind(txn, pool, first);
  if (worse) {
    yieldOffer(txn, worse);
    return true;
  }
  const contest = contestAt(txn, pool);
  if (contest === undefined || contest.dueMs > txn.nowMs) return false;
  const { yields, checkedAtMs = -Infinity } = contest.rival;
  if (yields === undefined || txn.nowMs < checkedAtMs + patienceMs.min) makeWay(txn, contest);
  else sendToWorker(txn, contest.rival);
  return true;
}

/**
 * Replaces the oldest member of the pool. If that is a waiting take, the take ends at once. If it is a holder, the
 * engine closes its `evict` channel, and the holder keeps its place until it ends.
 */
function replaceOldest(txn: Txn, pool: PoolId): void {
  const oldest = firstRow(txn, "members", pool);
  invariant(oldest, "a pool has the members that it counts");
  const ticket = txn.get<Ticket>(keys.ticket(oldest.seq));
  if (ticket) return resolveTake(txn, takerOf(txn, ticket), "replaced");
  const draft = openState(txn, txn.get<StateId>(listKey("members", pool) + oldest.position) ?? "");
  const place = draft?.now.places?.find(({ seq }) => seq === oldest.seq);
  invariant(draft && place?.evict, "a member without a ticket has a place");
  removeMember(txn, pool, memberOf(draft.now, place));
  closeIfOpen(txn, draft, place.evict);
}
