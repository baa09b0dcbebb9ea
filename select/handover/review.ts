/**
 * Brings the offers of runs in line with what an entry has done to these runs, returns values and settles receipts.
 *
 * It happens after the last possible refusal of the entry. offers.ts explains offers, and values.ts the returns.
 */
import { present } from "../../protocol/frozen/present.ts";
import { openChan, returnValue, type ChanDraft } from "../channels/chan.ts";
import { isParked } from "../parking.ts";
import { runOffer, serveReceivers } from "../select.ts";
import type { Draft } from "../states/draft.ts";
import { resumeIfDue } from "../states/end.ts";
import type { Steps, Txn } from "../txn.ts";
import type { ChanId, Offered, Result, Select } from "../types.ts";
import { isInterrupted, reviewChildren } from "./children.ts";
import { freeOffers, suspend } from "./offers.ts";
import { settleReceipt } from "./receipts.ts";
import { returnUnshown } from "./values.ts";

export function needsReview({ now }: Draft): boolean {
  return now.holds !== undefined || now.selects.some(({ offered }) => offered !== undefined);
}

/** All runs that have to stop do so before any value moves, so that no value goes to one of them. */
export function* handOver(txn: Txn): Steps<void> {
  const { reviews, returns, receipts } = txn.handovers;
  while (txn.hasHandoverWork) {
    const reviewed = new Set<Draft>();
    for (const draft of reviews) {
      reviews.delete(draft);
      reviewed.add(draft);
      stopIfDue(txn, draft);
      if (txn.endsStep()) yield;
    }
    yield* returnAll(txn, returns.splice(0));
    // A receipt may be an event of a run that is about to offer.
    for (const receipt of receipts.splice(0)) {
      settleReceipt(txn, receipt);
      if (txn.endsStep()) yield;
    }
    for (const draft of reviewed) yield* runOffers(txn, draft);
  }
}

function stopIfDue(txn: Txn, draft: Draft): void {
  const { now, before } = draft;
  reviewChildren(txn, draft);
  if (draft.removed) return;
  resumeIfDue(txn, draft);
  if (now.paused !== undefined || isInterrupted(now)) returnUnshown(txn, draft);
  // An offer with another priority leaves its queues, and enters them again at its new place.
  suspend(txn, draft, now.priority === before?.priority ? freeOffers(now) : () => false);
}

/** The values of a channel keep their order, so the last one is put in front first. */
function* returnAll(txn: Txn, results: Result[]): Steps<void> {
  const chans = new Set<ChanDraft>();
  for (const { chan: id, data, from, atMs, receipt } of results.sort((one, other) => other.order - one.order)) {
    const chan = openChan(txn, id as ChanId);
    returnValue(txn, chan, present({ data, from, atMs, receipt }));
    txn.values.received -= 1;
    chans.add(chan);
  }
  for (const chan of chans) {
    serveReceivers(txn, chan);
    if (txn.endsStep()) yield;
  }
}

/**
 * Runs the suspended offers that are free, in their order. Those with a timer that is due come first, because that timer
 * may stop the others.
 */
function* runOffers(txn: Txn, draft: Draft): Steps<void> {
  const { selects } = draft.now;
  const isDue = ({ cases }: Select) => cases.some((one) => one.op === "time" && one.deadlineMs <= txn.nowMs);
  const waiting = draft.removed ? [] : selects.filter((select) => !select.result && !isParked(select));
  if (waiting.length === 0) return;
  let isFree = freeOffers(draft.now);
  for (const suspended of [...waiting.filter(isDue), ...waiting.filter((select) => !isDue(select))]) {
    const { suspendedMs = txn.nowMs, ...offered } = suspended.offered as Offered;
    if (!isFree(offered)) continue;
    const at = selects.indexOf(suspended);
    const select = { ...suspended, offered };
    selects[at] = select;
    draft.quiet = true;
    runOffer(txn, { draft, select }, suspendedMs);
    if (selects[at] !== select) isFree = freeOffers(draft.now);
    if (txn.endsStep()) yield;
  }
}
