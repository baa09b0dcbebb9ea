/**
 * An interruption also suspends the offers of the children that a run awaits, and of their children. It needs no worker.
 *
 * Only the code knows whether the interruption reaches a call. So the children wait until a commit has seen the
 * interruption. That commit also cancels the children that the code has stopped.
 */
import { cancelSelect, resultOwner } from "../../protocol/frozen/names.ts";
import { openChan } from "../channels/chan.ts";
import { openState, peekState, type Draft, type OpenState } from "../states/draft.ts";
import type { Txn } from "../txn.ts";
import type { StateId } from "../types.ts";
import { isEvent, isRunOfApi } from "./offers.ts";

/** Whether the run is cancelled or has timed out and its code has not handled that, or whether that is true of a caller. */
export function isInterrupted({ heldBy, selects }: OpenState): boolean {
  return heldBy !== undefined || selects.some((select) => select.id === cancelSelect && isEvent(select));
}

/** Holds the awaited children of an interrupted run, and releases those of any other run. */
export function reviewChildren(txn: Txn, draft: Draft): void {
  const { now } = draft;
  if (!draft.removed && now.selects.length > 0 && isInterrupted(now) && isRunOfApi(txn, now)) {
    for (const id of awaitedChildren(txn, draft)) {
      if (isCaller(txn, draft, id) || !setHolder(txn, id, { from: undefined, to: draft.id })) continue;
      now.holds = [...(now.holds ?? []), id];
      draft.quiet = true;
    }
  } else if (now.holds) {
    for (const id of now.holds) setHolder(txn, id, { from: draft.id, to: undefined });
    now.holds = undefined;
    draft.quiet = true;
  }
}

/** A run owns the result channel of each run that it has started. */
function awaitedChildren(txn: Txn, { id, now }: Draft): StateId[] {
  const awaited = now.selects.flatMap(({ cases, result }) => (result ? [] : cases));
  return awaited.flatMap((one) => {
    const child = one.op === "recv" && one.chan !== null && resultOwner(one.chan);
    return child && openChan(txn, one.chan).owners.some(({ state }) => state === id) ? [child] : [];
  });
}

/** Runs that await each other must not hold each other, because nothing would release them. */
function isCaller(txn: Txn, draft: Draft, id: StateId): boolean {
  const seen = new Set<StateId>();
  for (let at: StateId | undefined = draft.id; at !== undefined && !seen.has(at); at = peekState(txn, at)?.heldBy)
    seen.add(at);
  return seen.has(id);
}

/** @returns false if the child is gone, has ended without a holder, or has another holder than `from` */
function setHolder(txn: Txn, id: StateId, { from, to }: Record<"from" | "to", StateId | undefined>): boolean {
  const child = openState(txn, id);
  if (child === undefined || child.now.heldBy !== from || (from === undefined && child.now.selects.length === 0))
    return false;
  child.now.heldBy = to;
  child.quiet = true;
  txn.handovers.reviews.add(child);
  return true;
}
