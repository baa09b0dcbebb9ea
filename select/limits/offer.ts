/**
 * Offers: the places that a run has got at the limits of its definition, until a worker confirms them with a commit.
 *
 * Until then the run has not begun, so its places can yield to another take. The run then stays pending and keeps its
 * turn: no later run of its type passes until a worker has seen this run and has repeated its take. turns.ts decides
 * which run yields. An offer has these phases:
 *
 * ```
 * open ⇄ delivered       a delivery, and a release
 * open → yielded         another take has got its places
 * any → aside ⇄ yielded  a pause, and a resume
 * any → left             workers have refused the run for too long
 * ```
 */
import { invariant } from "../../protocol/frozen/invariant.ts";
import { readRuleId } from "../../protocol/frozen/limits.ts";
import { splitId } from "../../protocol/frozen/names.ts";
import { openState, type Draft } from "../states/draft.ts";
import { wholeMs } from "../timers/timer.ts";
import type { Txn } from "../txn.ts";
import type { Offer, StateId, Take } from "../types.ts";
import { addRow, laneKey, positionOf, removeRow } from "./lists.ts";
import { release } from "./place.ts";
import { changePool, openPool } from "./pool.ts";
import { isShared, poolId, type Ticket } from "./types.ts";

/** How long an offer waits for a worker before it yields to runs of other types. */
export const patienceMs = { min: 5000, max: 600_000 } as const;
/** How long a run keeps its turn while workers release it with a delay, as those without its version do. */
const refusedMsMax = 60_000;
/**
 * After a run has lost its turn that way, other refused runs at its limits lose their turns at once. That lasts for
 * this time, or until a run that has lost its turn returns.
 */
const impatientMs = 600_000;

/** Whether the take is that of a run at the limits of its definition. Other revocable places never yield. */
export function isOffered({ isRevocable, needs }: Take): boolean {
  if (!isRevocable) return false;
  return needs.every(({ limit }) => readRuleId(splitId(limit).id) !== undefined);
}

/**
 * Creates the offer of a run whose take resolves. The offer remembers the take's position in each queue that it
 * reached.
 */
export function beginOffer(txn: Txn, draft: Draft, ticket: Ticket, phase: "open" | "yielded"): void {
  const { seq, needs, ranks, yields } = ticket;
  if (yields === undefined || needs.length === 0 || draft.now.offer !== undefined) return;
  const spots = needs.slice(0, ranks.length).map((need, at) => ({
    pool: poolId(need),
    rank: ranks[at] ?? 0,
    position: positionOf(ticket, at),
  }));
  draft.now.offer = { seq, phase: "aside", spots, sinceMs: txn.nowMs, dueMs: wholeMs(txn.nowMs + yields.afterMs) };
  if (isAside(draft)) return;
  enter(txn, draft, phase === "open" && draft.now.lock ? "delivered" : phase);
}

export function deliverOffer(txn: Txn, draft: Draft): void {
  const { offer } = draft.now;
  if (offer?.phase !== "open") return;
  enter(txn, draft, "delivered");
  // The deadline of a shared pool depends on its open offers.
  for (const { pool } of offer.spots) if (isShared(pool)) openPool(txn, pool).changed = true;
}

/** Frees the places of an open offer. Its run keeps its turn. */
export function yieldOffer(txn: Txn, state: StateId): void {
  const draft = openState(txn, state);
  invariant(draft?.now.offer, "a row outlived its offer");
  const { seq } = draft.now.offer;
  release(txn, { draft, how: (place) => (place.seq === seq ? "free" : undefined) });
  enter(txn, draft, "yielded");
}

/**
 * The worker has released the run without a commit. A worker that is only too busy releases it without a delay, so a
 * delay means that the worker refuses the run.
 * @returns whether the state keeps its places
 */
export function releaseOffer(txn: Txn, draft: Draft, delayMs: number): boolean {
  const { now } = draft;
  if (now.offer?.phase !== "delivered" && now.offer?.phase !== "yielded") return false;
  const { seq, phase, spots, refusedAtMs = txn.nowMs } = now.offer;
  if (delayMs > 0) {
    const isImpatient = spots.some(({ pool }) => (openPool(txn, pool).impatientUntilMs ?? 0) > txn.nowMs);
    if (isImpatient || txn.nowMs - refusedAtMs >= refusedMsMax) {
      for (const { pool } of spots) changePool(txn, pool).impatientUntilMs = wholeMs(txn.nowMs + impatientMs);
      enter(txn, draft, "left");
      return false;
    }
    now.offer = { ...now.offer, refusedAtMs };
  }
  // A holder that has lost its lease may have begun, so the places of such a run do not yield.
  if (phase === "delivered" && now.attempt === 0) {
    now.places &&= now.places.map((place) => (place.seq === seq ? { ...place, phase: "granted" } : place));
    enter(txn, draft, "open");
    for (const { pool } of spots) changePool(txn, pool);
  }
  return true;
}

/**
 * Adapts the offer to what the handlers have done to its state. `releaseOf` in place.ts frees the places of a paused
 * run.
 */
export function reviewOffer(txn: Txn, draft: Draft): void {
  const { offer, selects } = draft.now;
  if (offer === undefined) return;
  if (draft.removed || txn.limits.confirmed.has(draft) || !selects.some(({ seq }) => seq === offer.seq)) {
    // A turn stays in its lists until the end of the entry, because the run may take again and continue the turn.
    if (offer.phase !== "yielded") enter(txn, draft, "left");
    txn.limits.ended.set(draft, offer);
    draft.now.offer = undefined;
  } else if (offer.phase === "aside" || offer.phase === "yielded") {
    // A run whose callback fails may be away for hours, so it must not hold up later runs.
    const isAway = isAside(draft) || draft.now.failingSinceMs !== undefined;
    enter(txn, draft, isAway ? "aside" : "yielded");
  } else if (offer.phase !== "left" && isAside(draft)) enter(txn, draft, "aside");
}

/** Removes the remaining rows of an offer that has ended in this entry. @returns that offer */
export function dropEnded(txn: Txn, draft: Draft): Offer | undefined {
  const offer = txn.limits.ended.get(draft);
  txn.limits.ended.delete(draft);
  if (offer?.phase === "yielded") removeRows(txn, draft, offer);
  return offer;
}

/**
 * Lets a new take continue the previous offer of its run: the take keeps its ranks, and its next offer waits longer.
 */
export function inherit(txn: Txn, earlier: Offer | undefined, { needs }: Ticket): NonNullable<Ticket["yields"]> {
  if (earlier === undefined) return { afterMs: patienceMs.min };
  const { phase, spots, sinceMs } = earlier;
  if (phase === "left") for (const { pool } of spots) changePool(txn, pool).impatientUntilMs = undefined;
  const isSame = spots.every(({ pool }, at) => needs[at] !== undefined && poolId(needs[at]) === pool);
  // The wait doubles, so that slow workers can reach the next offer before it yields again.
  const afterMs = Math.min(Math.max(patienceMs.min, 2 * (txn.nowMs - sinceMs)), patienceMs.max);
  return isSame ? { afterMs, ranks: spots.map(({ rank }) => rank) } : { afterMs };
}

function isAside({ now }: Draft): boolean {
  return now.paused !== undefined && now.lock === undefined;
}

function enter(txn: Txn, draft: Draft, phase: Offer["phase"]): void {
  const { offer } = draft.now;
  if (offer === undefined || offer.phase === phase) return;
  removeRows(txn, draft, offer);
  draft.now.offer = { ...offer, phase };
  draft.quiet = true;
  for (const key of rowsOf(draft.id, draft.now.offer)) addRow(txn, key, draft.id);
}

function removeRows(txn: Txn, { id }: Draft, offer: Offer): void {
  for (const key of rowsOf(id, offer)) removeRow(txn, key);
  if (offer.phase === "yielded") for (const { pool } of offer.spots) changePool(txn, pool);
}

export function rowsOf(id: StateId, { phase, spots }: Offer): string[] {
  if (phase !== "open" && phase !== "yielded") return [];
  return spots.map(({ pool, position }) => laneKey(phase === "open" ? "offers" : "turns", pool, id) + position);
}
