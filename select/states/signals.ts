/**
 * Notes that a run may have signals that its code has not dealt with, so that the index lists it for the finding `unread`.
 * The note does not keep the run beyond its retention time.
 */

import { openChan } from "../channels/chan.ts";
import { isEnded, type Draft } from "./draft.ts";
import { isRun, listsAllReserved } from "./run-state.ts";
import type { Txn } from "../txn.ts";

/** The note has the names of this many inboxes and channels. */
const namesMax = 4;

/** Adds the signals and values that a commit reports as dropped. */
export function noteDropped(txn: Txn, { now }: Draft, dropped: readonly string[] | undefined): void {
  if (!dropped?.length) return;
  const { dropped: count = 0, names = [] } = now.signals ?? {};
  const all = [...new Set([...names, ...dropped])].slice(0, namesMax);
  now.signals = { atMs: txn.nowMs, dropped: count + dropped.length, names: all };
}

/** Call this when the status of a state is settled. A repair that opens a run gives it its signals again. */
export function noteInboxes(txn: Txn, { id, before, now }: Draft): void {
  const hadEnded = before !== undefined && isEnded(before.status);
  if (hadEnded && !isEnded(now.status)) now.signals = undefined;
  if (hadEnded || !isEnded(now.status) || !isRun(before ?? now)) return;
  const isFilled = (rest: string) => rest.startsWith("/~in/") && openChan(txn, id + rest).count > 0;
  // The finding counts the signals itself, so a run whose inboxes are not all known here costs it only a look.
  if (!listsAllReserved(now) || now.listed?.some(isFilled)) now.signals ??= { atMs: txn.nowMs, dropped: 0, names: [] };
}
