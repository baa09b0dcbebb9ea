/**
 * An offer is a select of a run that sends or receives at a shared channel. A run offers nothing while it is paused, or
 * has an event that its code has not handled.
 *
 * Only the code knows which of its waits an event stops. So any event suspends all offers of the run: they leave their
 * queues. The next commit withdraws those that the code has stopped, and review.ts runs the others again.
 */
import {
  cancelChannel,
  cancelSelect,
  endChannel,
  isSharedChannel,
  resultChannel,
} from "../../protocol/frozen/names.ts";
import { present } from "../../protocol/frozen/present.ts";
import { findWaiter, openChan } from "../channels/chan.ts";
import { keys } from "../keys.ts";
import { isParked, withdrawSelect, type Party } from "../parking.ts";
import { openState, type Draft, type OpenState } from "../states/draft.ts";
import type { Txn } from "../txn.ts";
import type { Case, CaseSpec, Chan, Offered, Select, SelectId, SelectSpec, Waiter } from "../types.ts";

type ChanCase = Extract<Case, { op: "send" | "recv" }> & { readonly chan: string };

export function isOffer(txn: Txn, draft: Draft, { cases }: Select | SelectSpec): boolean {
  return !draft.now.anonymous && cases.some((one) => isShared(draft, one)) && isRunOfApi(txn, draft.now);
}

function isShared({ id }: Draft, one: Case | CaseSpec): one is ChanCase {
  return (one.op === "send" || one.op === "recv") && isSharedChannel(id, one.chan, one.op);
}

/**
 * Whether the API has recognised the state as a run, and has given it an end channel. A stored run may lack that trait,
 * and is then known as the API knows a new one: it listens for its cancellation, and owns its result.
 */
export function isRunOfApi(txn: Txn, { id, atEnd, selects }: OpenState): boolean {
  if (atEnd?.some(({ chan }) => chan === endChannel(id))) return true;
  const [first] = selects.find((one) => one.id === cancelSelect)?.cases ?? [];
  if (first?.op !== "recv" || first.chan !== cancelChannel(id)) return false;
  return txn.get<Chan>(keys.chan(resultChannel(id)))?.owners?.some(({ state }) => state === id) === true;
}

/** Whether the select has a result that may make the code stop an offer, and that no commit has seen. */
export function isEvent({ result }: Select): boolean {
  return result !== undefined && !result.isSeen;
}

/** Gives a function that tells which offers of the run may wait in their queues now. */
export function freeOffers({ paused, heldBy, selects }: OpenState): (offered: Offered) => boolean {
  if (paused !== undefined || heldBy !== undefined) return () => false;
  const groups = new Set(selects.filter(isEvent).map(groupOfEvent));
  if (groups.size === 0) return () => true;
  return ({ group }) => group !== undefined && groups.size === 1 && groups.has(group);
}

/** The group of offers that the result of this select leaves in their queues. An error may stop them too. */
export function groupOfEvent({ result, offered }: Select): string | undefined {
  return result?.ok ? offered?.group : undefined;
}

/** Takes the offers of the run out of their queues, except those that `stays` names. */
export function suspend(txn: Txn, draft: Draft, stays: (offered: Offered) => boolean): void {
  const { selects } = draft.now;
  for (let at = 0; at < selects.length; at++) {
    const select = selects[at];
    if (select?.offered === undefined || !isParked(select) || stays(select.offered)) continue;
    withdrawSelect(txn, select);
    selects[at] = { ...select, offered: { ...select.offered, suspendedMs: txn.nowMs } };
    draft.quiet = true;
  }
}

/** Mutes those of these selects that are open offers. They enter their other queues again at the end of the entry. */
export function mute(txn: Txn, draft: Draft, ids: readonly SelectId[]): void {
  const { selects } = draft.now;
  for (const [at, select] of selects.entries()) {
    const { offered, result } = select;
    if (offered === undefined || offered.isMuted || result || !ids.includes(select.id)) continue;
    if (isParked(select)) withdrawSelect(txn, select);
    selects[at] = { ...select, offered: { suspendedMs: txn.nowMs, ...offered, isMuted: true } };
  }
}

/**
 * A new offer begins suspended. It inherits the place of the run's last offer at one of its channels, if that has ended
 * without a handover. The state keeps a select until its run waits again, so only a wait in between loses the place.
 */
export function newOffer(txn: Txn, { draft, select }: Party, group: string | undefined): Offered {
  const known = lastOffersOf(txn, draft);
  const earlier = select.cases.flatMap((one) => (isShared(draft, one) && known.get(sideOf(one))) || []);
  const last = earlier.sort((one, other) => one.seq - other.seq).at(-1);
  const { sinceMs, rank } = (last && placeLeftBy(draft, last)) ?? { sinceMs: txn.nowMs, rank: select.seq };
  return present({ sinceMs, rank, suspendedMs: txn.nowMs, group });
}

function placeLeftBy(draft: Draft, { seq, cases, result, offered }: Select): Offered | undefined {
  const fired = result && cases[result.case];
  const hasEnded = fired ? !isShared(draft, fired) : !draft.now.selects.some((one) => one.seq === seq);
  return hasEnded ? offered : undefined;
}

function lastOffersOf(txn: Txn, draft: Draft): ReadonlyMap<string, Select> {
  const known = txn.handovers.lastOffers.get(draft);
  if (known) return known;
  const offers = new Map<string, Select>();
  for (const select of draft.before?.selects ?? [])
    for (const one of select.offered ? select.cases : []) if (isShared(draft, one)) offers.set(sideOf(one), select);
  txn.handovers.lastOffers.set(draft, offers);
  return offers;
}

function sideOf({ op, chan }: ChanCase): string {
  return `${op} ${chan}`;
}

/** Whether a waiter may take part in a handover now. Otherwise it leaves its queue. */
export function mayMeet(txn: Txn, { state, select, chan, side, rank }: Waiter): boolean {
  const draft = openState(txn, state);
  if (draft === undefined || draft.now.anonymous) return true;
  if (rank === undefined && isSharedChannel(state, chan, side)) markOffers(txn, draft);
  return mayResolve(txn, draft, select);
}

/**
 * Whether a parked select may resolve now. Otherwise this suspends the offers of its run. That happens if the same entry
 * has paused the run, or if its offers were stored without `offered`.
 */
export function mayResolve(txn: Txn, draft: Draft, select: SelectId): boolean {
  const offered = draft.now.selects.find(({ id }) => id === select)?.offered;
  const isFree = offered && freeOffers(draft.now);
  if (!isFree || isFree(offered)) return true;
  suspend(txn, draft, isFree);
  return false;
}

/** Gives `offered` to the waiting offers that lack it, with the places that they have in their queues. */
function markOffers(txn: Txn, draft: Draft): void {
  const { selects } = draft.now;
  if (!isRunOfApi(txn, draft.now)) return;
  for (const [at, select] of selects.entries()) {
    const first = (select.offered ?? select.result) ? -1 : select.cases.findIndex((one) => isShared(draft, one));
    if (first < 0) continue;
    const { chan, op } = select.cases[first] as ChanCase;
    const { sinceMs = txn.nowMs } = findWaiter(txn, openChan(txn, chan), op, keys.waiter(select.seq, first)) ?? {};
    selects[at] = { ...select, offered: { sinceMs, rank: select.seq } };
    draft.quiet = true;
  }
}
