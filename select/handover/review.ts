/**
 * Brings the offers of runs in line with what an entry has done to these runs, returns values and settles receipts.
 *
 * It happens after the last possible refusal of the entry. offers.ts explains offers, and values.ts the returns.
 */
import { present } from "../../protocol/frozen/present.js";
import { openChan, returnValue, type ChanDraft } from "../channels/chan.js";
import { runOffer, serveReceivers } from "../select.js";
import type { Draft } from "../states/draft.js";
import { resumeIfDue } from "../states/end.js";
import type { Steps, Txn } from "../txn.js";
import type { ChanId, Result } from "../types.js";
import { isInterrupted, reviewChildren } from "./children.js";
import { isEvent, mayOffer, suspend } from "./offers.js";
import { settleReceipt } from "./receipts.js";
import { returnUnshown } from "./values.js";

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
  if (!mayOffer(now) || now.priority !== before?.priority) suspend(txn, draft);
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

/** Runs the suspended offers in their order, until one of them has an event. */
function* runOffers(txn: Txn, draft: Draft): Steps<void> {
  const { selects } = draft.now;
  if (draft.removed) return;
  for (let at = 0, isFree = mayOffer(draft.now); isFree && at < selects.length; at++) {
    const suspended = selects[at];
    if (suspended?.offered?.suspendedMs === undefined || suspended.result) continue;
    const { suspendedMs, ...offered } = suspended.offered;
    const select = { ...suspended, offered };
    selects[at] = select;
    draft.quiet = true;
    runOffer(txn, { draft, select }, suspendedMs);
    // The partner may be another select of the same run.
    isFree = selects[at] === select || !selects.some(isEvent);
    if (txn.endsStep()) yield;
  }
}
