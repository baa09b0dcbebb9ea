/**
 * The way of a take through its limits: it arrives, waits in one queue after the other, and gets all its places at
 * once. A ticket is the record of a waiting take. At each limit that it has passed, it has a claim, which reserves its
 * weight.
 *
 * All takes pass their limits in the same order, so two takes never wait for each other's claims (no deadlock).
 */
import { invariant } from "../../protocol/frozen/invariant.ts";
import { readRuleId } from "../../protocol/frozen/limits.ts";
import { splitId, stepTakeEnding } from "../../protocol/frozen/names.ts";
import { present } from "../../protocol/frozen/present.ts";
import { openState, type Draft } from "../states/draft.ts";
import { keys } from "../keys.ts";
import { resolveTake } from "../select.ts";
import type { Txn } from "../txn.ts";
import type { Need, Place, Select, Take } from "../types.ts";
import { addRow, laneKey, listKey, listLimit, positionOf, removeRow } from "./lists.ts";
import { addMember, removeMember } from "./members.ts";
import { beginOffer, dropEnded, inherit, isOffered, yieldOffer } from "./offer.ts";
import { isInCode } from "./pause.ts";
import { addPlace, release, releaseOf } from "./place.ts";
import { changePool, isFull, isRate, isStopped, openPool } from "./pool.ts";
import { overdueFor, waitsForOtherTypes, type Overdue } from "./turns.ts";
import { isSamePool, isShared, poolId, shareOf, type Ticket } from "./types.ts";
import type { Taker } from "./work.ts";

/** Lets a new take arrive: it is dropped at once if a limit says so, and otherwise gets a ticket. */
export function arrive(txn: Txn, taker: Taker): void {
  const { draft, select } = taker;
  // Another case of the select has won in the same entry, or the state was removed.
  if (draft.removed || !draft.now.selects.includes(select)) return;
  const take = takeIn(select);
  const lacking = take.needs.filter((need) => !draft.now.places?.some((place) => isPlaceFor(place, take, need)));
  for (const need of lacking) announce(txn, need);
  const isOpen = (need: Need) => !isStopped(openPool(txn, poolId(need)), txn.nowMs);
  const drops = (need: Need) => need.full === "drop" && !findsRoom(txn, draft, need);
  if (lacking.filter(isOpen).some(drops)) return resolveTake(txn, taker, "dropped");

  const needs = lacking.sort(inOrder).map((need): Need => {
    const { full, fallback } = need;
    const kept = { ...shareOf(need), ...(fallback && { fallback }) };
    // A take may replace a holder only if none of its other limits is stopped. Otherwise it could not use the place.
    const mayReplace =
      !isRate(openPool(txn, poolId(need))) && lacking.every((one) => isSamePool(one, need) || isOpen(one));
    return full === "drop" || (full && mayReplace) ? { ...kept, full } : kept;
  });
  const age = (draft.now.life ??= txn.nextSeq());
  const plain = { seq: select.seq, state: draft.id, priority: draft.now.priority ?? 0, age, needs, ranks: [] };
  const ticket = withTurn(txn, taker, plain);
  for (const need of ticket.needs) if (need.full === "replace") addMember(txn, poolId(need), ticket);
  advance(txn, ticket);
}

/** At most this many offers yield to one take that would otherwise be dropped. */
const yieldsMax = 100;

/** Whether a take that does not wait finds room. Runs of other types for which no worker has come make way for it. */
function findsRoom(txn: Txn, { id }: Draft, need: Need): boolean {
  const pool = openPool(txn, poolId(need));
  for (let yields = 0; yields < yieldsMax; yields++) {
    const waitingWeight = waitsForOtherTypes(txn, pool.id, id) ? 0 : pool.waitingWeight;
    if (!isFull({ ...pool, waitingWeight }, need, txn.nowMs)) return true;
    const overdue = isShared(pool.id) ? overdueFor(txn, pool.id, id) : undefined;
    if (overdue === undefined || overdue.dueMs > txn.nowMs) return false;
    makeWay(txn, overdue);
  }
  return false;
}

/** The overdue run gives up its claim or its offer, and keeps its turn. */
export function makeWay(txn: Txn, { state, claim }: Overdue): void {
  if (claim) sendToWorker(txn, claim);
  else yieldOffer(txn, state);
}

/**
 * Adds the fields that offers need to a new ticket: its lane, its arrival, and what it inherits from an earlier offer.
 */
function withTurn(txn: Txn, { draft, select }: Taker, ticket: Ticket): Ticket {
  const { now, before } = draft;
  const take = takeIn(select);
  const hasLane = ticket.needs.some((need) => isShared(poolId(need))) && ({ hasLane: true } as const);
  // A further attempt of a step takes only the rates again. It goes first, because takes with claims at those rates may
  // wait for the other places of this run.
  if (isInCode(take) && now.places?.some(({ as }) => as === take.as))
    return { ...ticket, ...hasLane, priority: Number.MAX_SAFE_INTEGER };
  if (!isOffered(take)) return { ...ticket, ...hasLane };
  if ((take.notBeforeMs ?? 0) > now.createdAtMs && now.arrival === undefined && now.places === undefined) {
    now.arrival = txn.nextSeq();
    draft.quiet = true;
  }
  const arrival = now.arrival !== undefined && { arrival: now.arrival };
  const offered = { ...ticket, ...hasLane, ...arrival, yields: inherit(txn, dropEnded(txn, draft), ticket) };
  const isOfWorker = now.lastPut !== undefined || (before?.lock !== undefined && before.life === now.life);
  if (isOfWorker) return { ...offered, checkedAtMs: txn.nowMs };
  // The client that started the run may have old code, and a cancellation is final. So only a worker's take replaces a
  // run.
  if (ticket.needs.some(({ full }) => full === "replace")) txn.limits.unchecked.push(ticket.seq);
  const needs = ticket.needs.map(({ full, ...need }) => (full === "drop" ? { ...need, full } : need));
  return { ...offered, needs };
}

/**
 * Resolves the take without places, so that a worker sees its run and takes again. The run keeps its turn meanwhile.
 */
export function sendToWorker(txn: Txn, ticket: Ticket): void {
  const taker = takerOf(txn, ticket);
  withdrawTicket(txn, ticket.seq);
  beginOffer(txn, taker.draft, ticket, "yielded");
  resolveTake(txn, taker, Math.floor(txn.nowMs));
}

/** Whether a place that the state already has satisfies this need. It does not if the take asks under another name. */
function isPlaceFor(place: Place, { as = place.as }: Take, need: Need): boolean {
  return isSamePool(place, need) && as === place.as;
}

/** Tells the pool what only needs can know: the default value of the limit, and whether takes have weights. */
function announce(txn: Txn, need: Need): void {
  const pool = changePool(txn, poolId(need));
  pool.fallback = need.fallback ?? pool.fallback;
  pool.isWeighed ||= need.weight !== undefined;
  // A stored limit may have no row in the list of limits yet.
  listLimit(txn, need.limit);
}

/** Limits with keys come first. So the backlog of a key waits at its own limit, and does not fill the common queue. */
function inOrder(one: Need, other: Need): number {
  return widthOf(one) - widthOf(other) || (poolId(one) < poolId(other) ? -1 : 1);
}

/**
 * Orders the limits that have keys, and those that have none: shared limits come last. All takes pass their limits in the
 * same order, so they cannot deadlock.
 */
function widthOf({ limit, key }: Need): number {
  return (key === undefined ? 2 : 0) + (readRuleId(splitId(limit).id)?.isShared ? 1 : 0);
}

/** Moves a ticket that has claims at all limits that it has reached: it joins the next queue, or gets its places. */
function advance(txn: Txn, ticket: Ticket): void {
  const { ranks, needs, age } = ticket;
  if (ranks.length === needs.length) return grant(txn, ticket);
  const rank = ranks.length === 0 ? age : (ticket.yields?.ranks?.[ranks.length] ?? txn.nextSeq());
  stand(txn, { ...ticket, ranks: [...ranks, rank] });
}

/** The need in whose queue the ticket stands. */
export function currentNeed({ needs, ranks }: Ticket): Need {
  return needs[ranks.length - 1] as Need;
}

function stand(txn: Txn, ticket: Ticket): void {
  // A pool that counted nothing when the take arrived has no record, so the take must announce its need again.
  const need = currentNeed(ticket);
  const { fallback } = openPool(txn, poolId(need));
  announce(txn, fallback ? { ...need, fallback } : need);
  txn.put(keys.ticket(ticket.seq), ticket);
  for (const key of queueRows(ticket)) addRow(txn, key, ticket.state);
  countWaiting(txn, need, 1);
}

function leaveQueue(txn: Txn, ticket: Ticket): void {
  for (const key of queueRows(ticket)) removeRow(txn, key);
  countWaiting(txn, currentNeed(ticket), -1);
}

/** The keys of the rows that the ticket has where it stands. */
export function queueRows(ticket: Ticket): string[] {
  const at = ticket.ranks.length - 1;
  const pool = poolId(currentNeed(ticket));
  const inQueue = rowKey("queue", ticket, at);
  if (!ticket.hasLane || !isShared(pool)) return [inQueue];
  return [inQueue, laneKey("lanes", pool, ticket.state) + positionOf(ticket, at)];
}

function countWaiting(txn: Txn, need: Need, by: 1 | -1): void {
  const pool = changePool(txn, poolId(need));
  pool.waiting += by;
  pool.waitingWeight += by * (need.weight ?? 1);
  if (need.full === "replace") pool.replacing += by;
}

function rowKey(list: "queue" | "claims", ticket: Ticket, at: number): string {
  return listKey(list, poolId(ticket.needs[at] as Need)) + positionOf(ticket, at);
}

/** Lets the ticket pass the limit at which it stands. The caller has checked that it fits. */
export function pass(txn: Txn, ticket: Ticket): void {
  const need = currentNeed(ticket);
  leaveQueue(txn, ticket);
  changePool(txn, poolId(need)).used += need.weight ?? 1;
  if (ticket.ranks.length < ticket.needs.length)
    addRow(txn, rowKey("claims", ticket, ticket.ranks.length - 1), ticket.state);
  advance(txn, ticket);
}

/** Sends the ticket back to the queue of its need number `at`, with the rank that it had there. */
export function stepBack(txn: Txn, ticket: Ticket, at: number): void {
  giveUp(txn, ticket, at);
  stand(txn, { ...ticket, ranks: ticket.ranks.slice(0, at + 1) });
}

/** Removes the ticket from its queue, and releases its claims from the need number `from` on. */
function giveUp(txn: Txn, ticket: Ticket, from: number): void {
  leaveQueue(txn, ticket);
  for (let at = from; at < ticket.ranks.length - 1; at++) {
    const need = ticket.needs[at] as Need;
    removeRow(txn, rowKey("claims", ticket, at));
    changePool(txn, poolId(need)).used -= need.weight ?? 1;
  }
}

/**
 * Removes the ticket of a select that no longer waits. A take that has not arrived, or has got its places, has no
 * ticket.
 */
export function withdrawTicket(txn: Txn, seq: number): void {
  const ticket = txn.get<Ticket>(keys.ticket(seq));
  if (ticket === undefined) return;
  giveUp(txn, ticket, 0);
  endTicket(txn, ticket);
}

function endTicket(txn: Txn, ticket: Ticket): void {
  for (const need of ticket.needs) removeMember(txn, poolId(need), ticket);
  txn.del(keys.ticket(ticket.seq));
}

/** Turns the claims of the ticket into places of its state, and resolves the take. */
function grant(txn: Txn, ticket: Ticket): void {
  const taker = takerOf(txn, ticket);
  const { draft, select } = taker;
  const take = takeIn(select);
  for (const at of ticket.needs.keys()) removeRow(txn, rowKey("claims", ticket, at));
  endTicket(txn, ticket);
  const { as = select.id, evict, isRevocable } = take;
  const isOfStep = (isInCode(take) && select.id.endsWith(stepTakeEnding)) || undefined;
  const marks = { seq: select.seq, ...present({ evict, isRevocable, isOfStep }) };
  for (const need of ticket.needs) addPlace(txn, draft, { as, ...shareOf(need), phase: "granted", ...marks });
  beginOffer(txn, draft, ticket, "open");
  resolveTake(txn, taker, Math.floor(txn.nowMs));
  const lost = releaseOf(draft);
  if (lost) release(txn, lost);
}

export function takerOf(txn: Txn, { state, seq }: Ticket): Taker {
  const draft = openState(txn, state);
  const select = draft?.now.selects.find((one) => one.seq === seq);
  invariant(draft && select && !select.result, `a ticket outlived its select in ${state}`);
  return { draft, select };
}

function takeIn({ cases }: Select): Take {
  return cases.find((one) => one.op === "take") as Take;
}
