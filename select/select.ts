/**
 * Runs one select: takes a case that is ready, or parks the select on all channels and deadlines that it names.
 *
 * Time and order come from the log entry, so all replicas choose the same case. A select resolves at most once, and its
 * other cases leave their queues in the same entry.
 * Source: the passes of Go's selectgo, chansend and chanrecv.
 */

import { invariant } from "../protocol/frozen/invariant.js";
import {
  enqueue,
  oldestValue,
  openChan,
  pushValue,
  queueOf,
  shiftValue,
  unlink,
  waiterAt,
  type ChanDraft,
} from "./channels/chan.js";
import { openState, touch, wake, type Draft } from "./states/draft.js";
import { nameOf, note, noteResult, type Met } from "./states/history.js";
import { rawOf } from "./json.js";
import { keys } from "./keys.js";
import type { Taker } from "./limits/work.js";
import { pick, shuffled } from "./order.js";
import { goneValue, noteRead } from "./states/reference.js";
import { inTime, storedChoice } from "./timers/timely.js";
import { arm, disarm, settleCase } from "./timers/timer.js";
import type { Case, ChoiceSpec, Raw, Result, Select, SelectSpec, StateId, Waiter } from "./types.js";
import type { Txn } from "./txn.js";

type ChanCase = Extract<Case, { op: "recv" | "send" }>;

/** One side of a meeting: a select and its state. */
interface Party {
  readonly draft: Draft;
  readonly select: Select;
  /** The cases of the select are in queues, or have deadlines. */
  readonly parked: boolean;
}

/** Adds a select to its state and runs it. @param spawning the states that the same request spawns afterwards */
export function register(
  txn: Txn,
  draft: Draft,
  spec: Pick<SelectSpec, "id" | "cases" | "choice">,
  spawning?: ReadonlySet<StateId>,
): void {
  const cases = spec.cases.map((one) => settleCase(one, txn.nowMs));
  const select: Select = { id: spec.id, seq: txn.nextSeq(), choice: storedChoice(spec.choice), cases };
  draft.now.selects.push(select);
  const party = { draft, select, parked: false };
  const gone = spec.cases.map((one) => goneValue(txn, draft, one, spawning));
  const chosen = choose(txn, party, spec.choice, gone);
  if (chosen === undefined) park(txn, party);
  else if (gone[chosen]) complete(txn, party, chosen, { ok: false, closed: true, data: gone[chosen] });
  else proceed(txn, party, chosen);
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
  for (const select of selects) if (!select.result) txn.parts.push(() => withdrawSelect(txn, select));
}

/** The deadline of a `time` or `NotBefore` case is due; the caller has deleted its record. */
export function caseDue(txn: Txn, deadline: { state: string; select: string; seq: number; case: number }): void {
  const draft = openState(txn, deadline.state);
  const select = draft?.now.selects.find(({ id }) => id === deadline.select);
  const one = select?.cases[deadline.case];
  invariant(draft && select?.seq === deadline.seq && !select.result && one, "a deadline outlived its select");
  const party = { draft, select, parked: true };
  if (isReady(txn, party, one)) proceed(txn, party, deadline.case);
  else parkCase(txn, party, deadline.case);
}

/** Closed channels and new buffers resolve selects with at most this many cases in one entry: about 15 ms of work. */
export const releasedMax = 200;

/**
 * Resolves the selects that wait on a closed channel: receivers first, then senders.
 * @returns false if the entry has resolved as many as it may, and some are left
 */
export function releaseWaiters(txn: Txn, chan: ChanDraft): boolean {
  for (const side of ["recv", "send"] as const) {
    const queue = queueOf(chan, side);
    for (let key = queue.head; key !== undefined; key = queue.head) {
      if (txn.released >= releasedMax) return false;
      const waiter = waiterAt(txn, chan, side, key);
      const party = partyOf(txn, waiter);
      txn.released += party.select.cases.length;
      complete(txn, party, waiter.case, side === "recv" ? drained(chan) : { ok: false, error: "closed" });
    }
  }
  return true;
}

/** Wakes, later in this entry, all receivers that the close of this channel has left to later entries. */
export function releaseReceivers(txn: Txn, chan: ChanDraft): void {
  const releaseNext = () => {
    if (chan.recvq.head === undefined) return;
    const waiter = waiterAt(txn, chan, "recv", chan.recvq.head);
    complete(txn, partyOf(txn, waiter), waiter.case, drained(chan));
  };
  for (let left = chan.closed ? chan.recvq.count : 0; left > 0; left--) txn.parts.push(releaseNext);
}

/**
 * Senders that wait put their values into the buffer, as far as there is room.
 * @returns false if the entry has resolved as many as it may, and some are left
 */
export function fillBuffer(txn: Txn, chan: ChanDraft): boolean {
  while (chan.sendq.count > 0 && chan.count < chan.buffer) {
    if (txn.released >= releasedMax) return false;
    refill(txn, chan);
  }
  return true;
}

/**
 * Pass 1 of selectgo: finds the ready case to take, else the default. Returns undefined if the select has to wait.
 * @param gone for each position, the value of a receive whose run is gone. Such a receive is ready too
 */
function choose(txn: Txn, party: Party, choice: ChoiceSpec, gone: readonly (Raw | undefined)[]): number | undefined {
  const { select } = party;
  const ready: number[] = [];
  let fallback: number | undefined;
  for (const [at, one] of select.cases.entries()) {
    if (one.op === "default") fallback ??= at;
    else if (gone[at] || (takesPart(one, txn.nowMs) && isReady(txn, party, one))) {
      if (choice === "order") return at;
      ready.push(at);
    }
  }
  if (ready.length < 2) return ready[0] ?? fallback;
  const left = choice === "timely" ? inTime(select.cases, ready, (one) => readySinceMs(txn, party, one)) : ready;
  return left[pick(left.length, { seed: txn.seed, index: txn.index, seq: select.seq })];
}

/** When the channel of a ready case became ready. Undefined if no record tells, as for the room in a buffer. */
function readySinceMs(txn: Txn, party: Party, one: Case): number | undefined {
  invariant((one.op === "recv" || one.op === "send") && one.chan !== null, "only a case with a channel is asked");
  const chan = openChan(txn, one.chan);
  if (one.op === "recv" && chan.count > 0) return oldestValue(txn, chan).atMs;
  return chan.closed ? chan.closed.atMs : partnerOf(txn, chan, one, party)?.sinceMs;
}

function takesPart(one: Case, nowMs: number): boolean {
  return one.op === "time" || one.op === "default" || one.notBeforeMs === undefined || one.notBeforeMs <= nowMs;
}

function isReady(txn: Txn, party: Party, one: Case): boolean {
  if (one.op === "time") return one.deadlineMs <= txn.nowMs;
  // A take gets its places later in the entry, so any other case that is ready wins.
  if (one.op === "default" || one.op === "take" || one.chan === null) return false;
  const chan = openChan(txn, one.chan);
  if (chan.closed) return true;
  // A sender does not overtake the senders that still have to be woken because the channel got a buffer.
  const room = one.op === "send" ? chan.count < chan.buffer && chan.sendq.count === 0 : chan.count > 0;
  return room || partnerOf(txn, chan, one, party) !== undefined;
}

/** The oldest waiter on the other side of the channel. A select does not meet itself, so its own cases are skipped. */
function partnerOf(txn: Txn, chan: ChanDraft, one: ChanCase, party: Party): Waiter | undefined {
  if (chan.closed) return undefined;
  const side = one.op === "send" ? "recv" : "send";
  let key = queueOf(chan, side).head;
  while (key !== undefined) {
    const waiter = waiterAt(txn, chan, side, key);
    if (waiter.state !== party.draft.id || waiter.select !== party.select.id) return waiter;
    key = waiter.next;
  }
  return undefined;
}

/** Executes the case at `at`, which is ready and has won. */
function proceed(txn: Txn, party: Party, at: number): void {
  const one = party.select.cases[at];
  invariant(one, "the winning case exists");
  if (one.op === "time" || one.op === "default") return complete(txn, party, at, { ok: true });
  invariant(one.op !== "take" && one.chan !== null, "neither a take nor a nil channel is ready");
  if (one.op === "send") sendNow(txn, party, at, { chan: openChan(txn, one.chan), one });
  else receiveNow(txn, party, at, { chan: openChan(txn, one.chan), one });
}

interface Meeting {
  readonly chan: ChanDraft;
  readonly one: ChanCase;
}

/** The select that runs now resolves first, its waiting partner second. */
function sendNow(txn: Txn, party: Party, at: number, { chan, one }: Meeting): void {
  if (chan.closed) return complete(txn, party, at, { ok: false, error: "closed" });
  const data = one.op === "send" ? one.data : undefined;
  const receiver = partnerOf(txn, chan, one, party);
  complete(txn, party, at, { ok: true, other: receiver && nameOf(receiver.state) });
  if (receiver) completeWaiter(txn, receiver, party, data);
  else pushValue(txn, chan, data, { from: nameOf(party.draft.id), atMs: txn.nowMs });
}

function receiveNow(txn: Txn, party: Party, at: number, { chan, one }: Meeting): void {
  if (chan.count > 0) {
    const { data, from } = shiftValue(txn, chan);
    complete(txn, party, at, { ok: true, data, other: from });
    refill(txn, chan);
    return;
  }
  const sender = partnerOf(txn, chan, one, party);
  if (sender === undefined) return complete(txn, party, at, drained(chan));
  complete(txn, party, at, { ok: true, data: dataSent(partyOf(txn, sender), sender), other: nameOf(sender.state) });
  completeWaiter(txn, sender, party);
}

/** The buffer has room again: the oldest waiting sender puts its value there and resolves. */
function refill(txn: Txn, chan: ChanDraft): void {
  const key = chan.sendq.head;
  if (key === undefined || chan.closed) return;
  const waiter = waiterAt(txn, chan, "send", key);
  const party = partyOf(txn, waiter);
  txn.released += party.select.cases.length;
  pushValue(txn, chan, dataSent(party, waiter), { from: nameOf(waiter.state), atMs: waiter.sinceMs });
  complete(txn, party, waiter.case, { ok: true, sinceMs: waiter.sinceMs });
}

function dataSent({ select }: Party, waiter: Waiter): Raw | undefined {
  const one = select.cases[waiter.case];
  invariant(one?.op === "send", "a sender waits with a send case");
  return one.data;
}

/**
 * Pass 2 of selectgo: nothing is ready, so all cases wait. Case `i` has the deadline `seq + 1 + i`.
 *
 * Of several cases on one channel the first in the queue wins. So they enter it in a random order, as in Go.
 */
function park(txn: Txn, party: Party): void {
  const { cases, choice, seq } = party.select;
  if (cases.some((one) => one.op === "time" || !takesPart(one, txn.nowMs))) txn.nextSeq(cases.length);
  if (choice === "random" && sharesChan(cases))
    for (const at of shuffled(cases.length, { seed: txn.seed, index: txn.index, seq })) parkCase(txn, party, at);
  else cases.forEach((_, at) => parkCase(txn, party, at));
}

function sharesChan(cases: readonly Case[]): boolean {
  if (cases.length < 2) return false;
  const chans = cases.flatMap((one) => ("chan" in one && one.chan !== null ? [one.chan] : []));
  return new Set(chans).size < chans.length;
}

function parkCase(txn: Txn, { draft, select }: Party, at: number): void {
  const one = select.cases[at];
  if (one === undefined || one.op === "default") return;
  if (one.op === "time") armCase(txn, { draft, select, at, dueMs: one.deadlineMs, kind: "time" });
  else if (one.op !== "take" && one.chan === null) return;
  else if (one.notBeforeMs !== undefined && one.notBeforeMs > txn.nowMs) {
    armCase(txn, { draft, select, at, dueMs: one.notBeforeMs, kind: "notBefore" });
  } else if (one.op === "take") txn.limits.arrivals.push({ draft, select });
  else if (one.chan !== null) {
    const waiter = { state: draft.id, select: select.id, case: at, sinceMs: txn.nowMs };
    enqueue(txn, keys.waiter(select.seq, at), { chan: one.chan, side: one.op }, waiter);
  }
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

type Ending = Pick<Result, "ok" | "closed" | "error"> & Met & { readonly data?: Raw | undefined };

function drained(chan: ChanDraft): Ending {
  return { ok: false, closed: true, data: chan.closed?.value, other: chan.closed?.by };
}

function partyOf(txn: Txn, waiter: Waiter): Party {
  const draft = openState(txn, waiter.state);
  const select = draft?.now.selects.find(({ id }) => id === waiter.select);
  invariant(draft && select && !select.result, `a waiter outlived its select ${waiter.select} of ${waiter.state}`);
  return { draft, select, parked: true };
}

function completeWaiter(txn: Txn, waiter: Waiter, partner: Party, data?: Raw): void {
  const ending = { ok: true, data, other: nameOf(partner.draft.id), sinceMs: waiter.sinceMs };
  complete(txn, partyOf(txn, waiter), waiter.case, ending);
}

/** @param outcome the time at which the take has got its places, or why it gets none */
export function resolveTake(txn: Txn, { draft, select }: Taker, outcome: number | "dropped" | "replaced"): void {
  const at = select.cases.findIndex(({ op }) => op === "take");
  note(txn, draft, typeof outcome === "number" ? "taken" : outcome, select.id);
  complete(txn, { draft, select, parked: true }, at, { ok: typeof outcome === "number", data: rawOf(outcome) });
}

/** The case at `at` resolves the select. The other cases leave their queues in the same entry. */
function complete(txn: Txn, { draft, select, parked }: Party, at: number, ending: Ending): void {
  const one = select.cases[at];
  invariant(one, "the resolved case exists");
  if (parked) withdrawSelect(txn, select);
  const result: { -readonly [K in keyof Result]: Result[K] } = {
    select: select.id,
    case: at,
    op: one.op,
    ok: ending.ok,
    atMs: txn.nowMs,
    index: txn.index,
    order: txn.nextSeq(),
  };
  if (one.op === "recv" || one.op === "send") result.chan = one.chan;
  if (ending.data !== undefined) result.data = ending.data;
  if (ending.closed) result.closed = true;
  if (ending.error) result.error = ending.error;
  if (ending.ok && one.op === "send") txn.values.sent += 1;
  if (ending.ok && one.op === "recv") txn.values.received += 1;
  const { id, seq, choice, cases } = select;
  draft.now.selects[draft.now.selects.indexOf(select)] = { id, seq, choice, cases, result };
  noteResult(txn, draft, result, ending);
  if (ending.closed && result.chan) noteRead(txn, draft, result.chan);
  touch(draft, "state.resolved");
  wake(txn, draft);
}
