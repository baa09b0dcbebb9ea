/**
 * Parks a select in the queues of its channels and at its deadlines, and withdraws it again. select.ts decides when.
 *
 * Source: the passes 2 and 3 of Go's selectgo.
 */

import { isSharedChannel } from "../protocol/frozen/names.ts";
import { present } from "../protocol/frozen/present.ts";
import { enqueue, openChan, unlink } from "./channels/chan.ts";
import { keys } from "./keys.ts";
import { shuffled } from "./order.ts";
import type { Draft } from "./states/draft.ts";
import { arm, disarm } from "./timers/timer.ts";
import type { Txn } from "./txn.ts";
import type { Case, Offered, Select, Waiter } from "./types.ts";

/** A select and its state. */
export interface Party {
  readonly draft: Draft;
  readonly select: Select;
}

/**
 * Pass 2 of selectgo: nothing is ready, so all cases wait.
 *
 * Of several cases on one channel the first in the queue wins. So they enter it in a random order, as in Go.
 */
export function park(txn: Txn, party: Party): void {
  const { cases, choice, seq } = party.select;
  if (choice === "random" && sharesChan(cases))
    for (const at of shuffled(cases.length, { seed: txn.seed, index: txn.index, seq })) parkCase(txn, party, at);
  else cases.forEach((_, at) => parkCase(txn, party, at));
}

function sharesChan(cases: readonly Case[]): boolean {
  if (cases.length < 2) return false;
  const chans = cases.flatMap((one) => ("chan" in one && one.chan !== null ? [one.chan] : []));
  return new Set(chans).size < chans.length;
}

export function parkCase(txn: Txn, { draft, select }: Party, at: number): void {
  const one = select.cases[at];
  if (one === undefined || one.op === "default" || isMuted({ draft, select }, one)) return;
  if (one.op === "time") armCase(txn, { draft, select, at, dueMs: one.deadlineMs, kind: "time" });
  else if (one.op !== "take" && one.chan === null) return;
  else if (one.notBeforeMs !== undefined && one.notBeforeMs > txn.nowMs) {
    armCase(txn, { draft, select, at, dueMs: one.notBeforeMs, kind: "notBefore" });
  } else if (one.op === "take") txn.limits.arrivals.push({ draft, select });
  else if (one.chan !== null && !openChan(txn, one.chan).closed) {
    const waiter = { state: draft.id, select: select.id, case: at, sinceMs: txn.nowMs };
    if (select.offered) Object.assign(waiter, placeInLine(draft, select.offered, one.notBeforeMs));
    enqueue(txn, keys.waiter(select.seq, at), { chan: one.chan, side: one.op }, waiter);
  }
}

function placeInLine({ now }: Draft, { sinceMs, rank }: Offered, notBeforeMs = 0): Partial<Waiter> {
  return present({ sinceMs: Math.max(sinceMs, notBeforeMs), priority: now.priority || undefined, rank });
}

/** Case `i` has the deadline `seq + 1 + i`. So call this before the entry draws a further number. */
export function reserveDeadlines(txn: Txn, { cases }: Select): void {
  if (cases.some((one) => one.op === "time" || !takesPart(one, txn.nowMs))) txn.nextSeq(cases.length);
}

interface CaseDeadline {
  readonly draft: Draft;
  readonly select: Select;
  readonly at: number;
  readonly dueMs: number;
  readonly kind: "time" | "notBefore";
}

function armCase(txn: Txn, { draft, select: { id, seq }, at, dueMs, kind }: CaseDeadline): void {
  arm(txn, dueMs, { kind, state: draft.id, select: id, seq, case: at }, seq + 1 + at);
}

function deadlineKeyOf(select: Select, at: number, dueMs: number): string {
  return keys.deadline(dueMs, select.seq + 1 + at);
}

export function takesPart(one: Case, nowMs: number): boolean {
  return one.op === "time" || one.op === "default" || one.notBeforeMs === undefined || one.notBeforeMs <= nowMs;
}

/** Pass 3 of selectgo: removes a parked select from all queues, and disarms its deadlines. */
export function withdrawSelect(txn: Txn, select: Select): void {
  select.cases.forEach((one, at) => {
    if (one.op === "time") return disarm(txn, deadlineKeyOf(select, at, one.deadlineMs));
    if (one.op === "take") {
      if (one.notBeforeMs !== undefined) disarm(txn, deadlineKeyOf(select, at, one.notBeforeMs));
      txn.limits.withdrawn.push(select.seq);
      return;
    }
    if (one.op === "default" || one.chan === null) return;
    const wasWaiting = unlink(txn, keys.waiter(select.seq, at), { chan: one.chan, side: one.op });
    if (!wasWaiting && one.notBeforeMs !== undefined) disarm(txn, deadlineKeyOf(select, at, one.notBeforeMs));
  });
}

/** Withdraws those of the selects that still wait. That happens later in the entry, as one of its parts. */
export function withdrawSelects(txn: Txn, selects: readonly Select[]): void {
  for (const select of selects) if (isParked(select)) txn.parts.push(() => withdrawSelect(txn, select));
}

export function isMuted({ draft, select }: Party, one: Case): boolean {
  if (!select.offered?.isMuted) return false;
  return (one.op === "send" || one.op === "recv") && isSharedChannel(draft.id, one.chan, one.op);
}

export function isParked({ result, offered }: Select): boolean {
  return result === undefined && offered?.suspendedMs === undefined;
}
