/**
 * The places of a state: it gets them by a take, and loses them by `Free`, by `Spend` or with its end.
 *
 * A handler only notes in `txn.limits.releases` which places a state loses. admit.ts releases them when the entry can
 * no longer be refused.
 */
import { endsNow, openState, peekState, touch, type Draft } from "../states/draft.ts";
import { refuse, type Refusal } from "../outcome.ts";
import type { Extras } from "../command.ts";
import { arm, disarm, wholeMs } from "../timers/timer.ts";
import type { Txn } from "../txn.ts";
import type { Place, SelectSpec, StateId } from "../types.ts";
import { addMember, memberOf, removeMember } from "./members.ts";
import { addStart, changePool, isExceeded, isRate, openPool } from "./pool.ts";
import { poolId, shareOf } from "./types.ts";
import type { Fate, LateSpend, Release } from "./work.ts";

/** A state's record lists its places, so their number is bounded. A state with this many can begin no further take. */
export const placesMax = 1024;
/** A pool's record names at most this many holders, for inspections. */
export const holdersMax = 10;

/**
 * Checks what only the records can show about a take: its limits must exist, and its state must have room for places.
 */
export function checkTake(txn: Txn, { now }: Draft, { id, cases }: SelectSpec): Refusal | undefined {
  const take = cases.find((one) => one.op === "take");
  if (take === undefined) return undefined;
  const unknown = take.needs.find(({ limit, fallback }) => !fallback && !peekState(txn, limit)?.limit);
  if (unknown) {
    const advice = "Create a state with this ID and a Limit, or give the need a Default";
    return refuse("bad_request", `select ${id} needs the limit ${unknown.limit}, which does not exist. ${advice}`);
  }
  if ((now.places?.length ?? 0) < placesMax) return undefined;
  return refuse("too_many", `a state with ${placesMax} places can take no more. Free some of them first`);
}

/**
 * Notes the places that a commit frees or spends. A name in both lists is spent at rates, and freed at other limits.
 */
export function releaseNamed(txn: Txn, draft: Draft, { free = [], spend = [], spendAfterMs }: Extras): void {
  if (draft.now.places === undefined) return;
  const freed = new Set(free);
  const spent = new Set(spend);
  if (spendAfterMs !== undefined) txn.limits.lateSpends.push({ draft, names: spent, afterMs: spendAfterMs });
  else if (spent.size > 0) txn.limits.releases.push({ draft, how: ({ as }) => (spent.has(as) ? "spend" : undefined) });
  if (freed.size > 0) txn.limits.releases.push({ draft, how: ({ as }) => (freed.has(as) ? "free" : undefined) });
}

/** Arms a deadline for each named place at a rate, at which the engine spends that place. */
export function spendLater(txn: Txn, { draft: { id, now }, names, afterMs }: LateSpend): void {
  now.places &&= now.places.map((place) => {
    const { as, deadlineKey } = place;
    if (!names.has(as) || !isRate(openPool(txn, poolId(place)))) return place;
    if (deadlineKey !== undefined) disarm(txn, deadlineKey);
    return { ...place, deadlineKey: arm(txn, wholeMs(txn.nowMs + afterMs), { kind: "spend", holder: id, as }) };
  });
}

/** Spends the places whose `spend` deadline is due. */
export function spendLate(txn: Txn, { holder, as }: { readonly holder: StateId; readonly as: string }): void {
  const draft = openState(txn, holder);
  if (draft) releaseNamed(txn, draft, { spend: [as] });
}

/**
 * The holder has committed. So the places that were delivered with its lease are in use, and can no longer be revoked.
 */
export function confirmPlaces(txn: Txn, draft: Draft): void {
  const { now } = draft;
  if (now.offer) txn.limits.confirmed.add(draft);
  now.places &&= now.places.map((place) => (place.phase === "delivered" ? confirmed(place) : place));
}

function confirmed(place: Place): Place {
  const { as, seq, evict, isOfStep, deadlineKey } = place;
  const marks = { ...(evict && { evict }), ...(isOfStep && { isOfStep }) };
  return { as, ...shareOf(place), seq, ...marks, ...(deadlineKey !== undefined && { deadlineKey }) };
}

/**
 * Marks the unconfirmed places of a state as delivered. A place is stale if its limit has been lowered too far since
 * the take. But a run whose worker has died with a valid place may have begun, so that place stays valid.
 */
export function deliverPlaces(txn: Txn, { now }: Draft): void {
  now.places &&= now.places.map((place) => {
    const { phase, isRevocable } = place;
    if (phase === undefined) return place;
    if (phase === "delivered" && !place.isStale && place.seq === now.offer?.seq) return place;
    const isStale = isExceeded(openPool(txn, poolId(place)), place, txn.nowMs);
    return {
      ...confirmed(place),
      phase: "delivered",
      ...(isRevocable && { isRevocable }),
      ...(isStale && { isStale }),
    };
  });
}

/**
 * Decides what happens to a place when its state is paused or released. A revocable place goes, so that a state that
 * cannot begin blocks nobody. If a holder has seen the place, the run may have begun, so a rate counts it as a start.
 */
export function revocation({ isRevocable, phase }: Place): Fate {
  if (!isRevocable) return undefined;
  return phase === "delivered" ? "end" : "free";
}

/** The places that a state loses because this entry has ended or paused it. */
export function releaseOf(draft: Draft): Release | undefined {
  const { places, paused, lock } = draft.now;
  if (places === undefined) return undefined;
  if (endsNow(draft)) return { draft, how: () => "end" };
  return paused && !lock ? { draft, how: (place) => (place.isOfStep ? "end" : revocation(place)) } : undefined;
}

/** Removes places from the state and from their pools, as `how` decides. A rate counts a spent place as a start. */
export function release(txn: Txn, { draft, how }: Release): void {
  const { id, now } = draft;
  const kept = (now.places ?? []).filter((place) => {
    const way = how(place);
    const isStart = (way === "spend" || way === "end") && isRate(openPool(txn, poolId(place)));
    if (way === undefined || (way === "spend" && !isStart)) return true;
    const { weight = 1 } = place;
    const pool = changePool(txn, poolId(place));
    pool.used -= weight;
    if (place.deadlineKey !== undefined) disarm(txn, place.deadlineKey);
    if (isStart) addStart(pool, { atMs: txn.nowMs, weight });
    if (pool.holders.includes(id)) pool.holders = pool.holders.toSpliced(pool.holders.indexOf(id), 1);
    removeMember(txn, pool.id, memberOf(now, place));
    touch(draft, "state.changed");
    return false;
  });
  now.places = kept.length > 0 ? kept : undefined;
}

/** Adds a place to the state. The caller has already added its weight to `used` of the pool. */
export function addPlace(txn: Txn, { id, now }: Draft, place: Place): void {
  now.places = [...(now.places ?? []), place];
  const pool = changePool(txn, poolId(place));
  if (isRate(pool)) return;
  if (pool.holders.length < holdersMax) pool.holders = [...pool.holders, id];
  if (place.evict) addMember(txn, pool.id, memberOf(now, place));
}
