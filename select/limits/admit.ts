/**
 * Moves the takes of an entry: gives back places, serves the queues that may have room, and lets new takes arrive.
 *
 * All of it happens after the last possible refusal of the entry, because it changes an index in memory.
 */
import { invariant } from "../../protocol/frozen/invariant.js";
import type { Rest } from "../command.js";
import { openState } from "../states/draft.js";
import { closeIfOpen } from "../states/end.js";
import { keys } from "../keys.js";
import { resolveTake } from "../select.js";
import { arm } from "../timers/timer.js";
import type { Steps, Txn } from "../txn.js";
import type { Need, StateId } from "../types.js";
import { firstRow, lastRow, listKey, listLimit, nextQueue, type Row } from "./lists.js";
import { memberOf, removeMember } from "./members.js";
import { dropEnded, patienceMs, yieldOffer } from "./offer.js";
import { release, spendLater } from "./place.js";
import { boundOf, changePool, isExceeded, isStopped, openPool, opensAt, sealPool, type PoolDraft } from "./pool.js";
import { arrive, currentNeed, makeWay, pass, sendToWorker, stepBack, takerOf, withdrawTicket } from "./ticket.js";
import { contestAt, nextInTurn, offerBehind, poolsOfStalled, ticketOf } from "./turns.js";
import { poolId, type PoolId, type Ticket } from "./types.js";
import type { Taker } from "./work.js";

/** Moves of takes in one entry. A deadline continues the work. */
export const movesMax = 200;
/** Keys of a changed limit that one entry looks at. */
const keysMax = 100;

/** Those who wait are served before each new take, so a state that frees a place and takes again does not overtake them. */
export function* admit(txn: Txn): Steps<void> {
  const { releases, rests, changed, woken, arrivals, withdrawn, due, lateSpends } = txn.limits;
  for (const rest of rests) applyRest(txn, rest);
  for (const one of releases) {
    release(txn, one);
    if (txn.endsStep()) yield;
  }
  for (const pool of woken) changePool(txn, pool);
  for (const { limit, after } of changed) {
    listLimit(txn, limit);
    reconsider(txn, limit, after);
  }
  for (const one of lateSpends) spendLater(txn, one);
  const next = arrivals.sort((a, b) => (b.draft.now.priority ?? 0) - (a.draft.now.priority ?? 0)).values();
  for (let moves = 0; ;) {
    if (txn.endsStep()) yield;
    const gone = withdrawn.pop();
    const pool = moves < movesMax ? due.values().next().value : undefined;
    if (gone !== undefined) withdrawTicket(txn, gone);
    else if (pool === undefined) {
      if (!proceed(txn, next)) return;
    } else if (serve(txn, pool)) moves += 1;
    else due.delete(pool);
  }
}

/** Does the next thing that waits until the queues are served. @returns false if there is none */
function proceed(txn: Txn, arrivals: Iterator<Taker, undefined>): boolean {
  const { unchecked, ended } = txn.limits;
  const seq = unchecked.pop();
  if (seq !== undefined) {
    const waiting = txn.get<Ticket>(keys.ticket(seq));
    if (waiting) sendToWorker(txn, waiting);
    return true;
  }
  const taker = arrivals.next().value;
  if (taker) {
    arrive(txn, taker);
    return true;
  }
  const draft = ended.keys().next().value;
  if (draft) dropEnded(txn, draft);
  return draft !== undefined;
}

/** The end of the rests is noted in the limit, because the engine cannot list all its keys. */
function applyRest(txn: Txn, rest: Rest): void {
  if (rest.forMs !== null) {
    const pool = changePool(txn, poolId(rest));
    pool.restsUntilMs = Math.max(pool.restsUntilMs, txn.nowMs + rest.forMs);
    if (txn.has("endedRests")) pool.restSeq = txn.nextSeq();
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

export function sealPools(txn: Txn): void {
  // The deadline of a pool also depends on what its claims wait for.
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

/** The value of a limit has changed, so its keys that have a queue are due. If there are many, in several entries. */
function reconsider(txn: Txn, limit: StateId, after: PoolId | undefined): void {
  for (let count = 0, pool = nextQueue(txn, limit, after); pool !== undefined; pool = nextQueue(txn, limit, pool)) {
    changePool(txn, pool);
    if (++count === keysMax) return void arm(txn, txn.nowMs, { kind: "limit", limit, after: pool });
  }
}

/** Makes one move at a pool. @returns false if there is none */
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
  // The worst claim goes first, because the lower limit may still have room for this one.
  if (lost) return displace(txn, poolId(lost));
  pass(txn, ticket);
  return true;
}

/** Whether the limit of this claim has been lowered or stopped since the take has passed it. */
function isVoid(txn: Txn, claim: Need): boolean {
  const pool = openPool(txn, poolId(claim));
  return isStopped(pool, txn.nowMs) || isExceeded(pool, claim, txn.nowMs);
}

/** Removes the claim of the worst take. @param first a take that does not fit: it removes no claim of a better one */
function displace(txn: Txn, pool: PoolId, first?: Row): boolean {
  const worst = lastRow(txn, "claims", pool);
  if (worst === undefined || (first && worst.position < first.position)) return false;
  const ticket = ticketOf(txn, worst);
  const at = ticket.needs.findIndex((need) => poolId(need) === pool);
  stepBack(txn, ticket, at);
  return true;
}

/**
 * An offer yields to a take that comes before it in the order. If no worker has come for it, it also yields to a run of another
 * type that can begin. Only a worker can show that, or an outage of all workers would change the order.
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

/** A take that waits ends at once. A holder is told by its channel, and keeps its place until it ends. */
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
