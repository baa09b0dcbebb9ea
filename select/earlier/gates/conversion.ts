/**
 * The command `convert`: turns the rules, queues, permits and gates of 0.2.0 and 0.3.0 into limits, takes and places.
 *
 * A pool lets nothing pass while its gate exists, and the gate goes last. Each step removes what it has converted, so a new
 * leader can begin again. The design: docs/decisions/045-converting-gates.md.
 */
import { has } from "../../../protocol/frozen/features.js";
import {
  gateReplyChannel,
  gateChannel,
  limitType,
  passOf,
  queueChannel,
  readQueueChannel,
} from "../../../protocol/frozen/limits.js";
import type { Ticket } from "../../../protocol/earlier/gates.js";
import { namespaceOf, resultChannel, resultOwner, cancelSelect } from "../../../protocol/frozen/names.js";
import { receiveAtOnce } from "../../states/anonymous.js";
import { openChan, waiterAt } from "../../channels/chan.js";
import type { Command, CommandOf } from "../../command.js";
import { dataOf } from "../../states/data.js";
import { openState, peekState, touch, type Draft } from "../../states/draft.js";
import { writeTraits } from "../../states/extras.js";
import { addPlace } from "../../limits/place.js";
import { addStart, boundOf, changePool, type PoolDraft } from "../../limits/pool.js";
import { poolId } from "../../limits/types.js";
import { abandonLease, lockRefusal } from "../../leases/lock.js";
import { done, refuse, type Handled, type Refusal } from "../../outcome.js";
import { register, withdrawSelect } from "../../select.js";
import { removeState } from "../../states/state.js";
import { arm, wholeMs } from "../../timers/timer.js";
import type { Txn } from "../../txn.js";
import type { Case, ChanId, Meta, Result, Select, SelectSpec, StateId } from "../../types.js";
import { versionOf } from "../../version.js";
import { boundIn, fieldsOf, isCount, isName, limitIn, listOf, parse, poolOf, roleOf, ticketIn } from "./stored.js";
import type { Fields, PoolName } from "./stored.js";
import { evictionOf, gateAt, spentAfter, takeOf, withTake } from "./translation.js";

/** One entry converts at most this many waiting runs, so that it stays short. */
const sendersMax = 100;

/** A gate, and the pool that takes its place. */
interface Site {
  readonly gate: StateId;
  readonly name: PoolName;
  readonly pool: PoolDraft;
}

/**
 * Refuses changes of gates and permits while the conversion runs. A worker that holds one learns that it has lost the
 * lease.
 */
export function checkFrozen(txn: Txn, command: Command): Refusal | undefined {
  if (command.kind !== "put" && command.kind !== "patch" && command.kind !== "delete") return undefined;
  if ((roleOf(command.id) ?? "rule") === "rule") return undefined;
  const message = "the cluster is converting this state into a limit of its own, and will delete it";
  const held = command.lock === undefined ? undefined : openState(txn, command.id);
  return held ? lockRefusal(held.now, "stale", message) : refuse("busy", message);
}

export function convert(txn: Txn, { what, names }: CommandOf<"convert">): Handled {
  const { isConverting, ...settings } = txn.settings;
  if (!isConverting) return done;
  if (what === "end") txn.settings = settings;
  else if (what === "queue") for (const chan of names) txn.parts.push(() => convertQueue(txn, chan));
  else {
    const convertOne = { rule: convertRule, permit: convertPermit, gate: convertGate }[what];
    for (const id of names)
      txn.parts.push(() => {
        const draft = openState(txn, id);
        if (draft) convertOne(txn, draft);
      });
  }
  return done;
}

function convertRule(txn: Txn, draft: Draft): void {
  const limit = draft.now.limit ? undefined : limitIn(draft.id, dataOf(txn, draft.now));
  if (limit === undefined) return;
  writeTraits(txn, draft, { limit });
  touch(draft, "state.changed");
}

/**
 * Turns the sends that wait at a gate's queue into takes. A send without a ticket only tells a priority, so it is
 * received and dropped, as the gate would do.
 */
function convertQueue(txn: Txn, id: ChanId): void {
  const chan = openChan(txn, id);
  for (; chan.sendq.head !== undefined && txn.released < sendersMax; txn.released++) {
    const waiter = waiterAt(txn, chan, "send", chan.sendq.head);
    const run = openState(txn, waiter.state) as Draft;
    const select = run.now.selects.find((one) => one.id === waiter.select) as Select;
    const take = run.now.anonymous ? undefined : withTake(run.id, select);
    if (take) replaceSelect(txn, run, select, take);
    else receiveAtOnce(txn, id);
  }
}

function replaceSelect(txn: Txn, run: Draft, old: Select, spec: SelectSpec): void {
  if (!old.result) withdrawSelect(txn, old);
  run.now.selects = run.now.selects.filter((one) => one !== old);
  register(txn, run, spec);
  touch(run, "state.changed");
}

/**
 * Removes a permit, which either watches its run or sends a notice to its gate. A notice that has arrived already is
 * counted when the gate is converted.
 */
function convertPermit(txn: Txn, draft: Draft): void {
  const data = fieldsOf(parse(dataOf(txn, draft.now)));
  const space = namespaceOf(draft.id);
  const [select] = draft.now.selects;
  const first = select?.cases[0];
  removeState(txn, draft);
  if (first?.op === "send") {
    const site = siteOf(txn, gateAt(first.chan, "in") ?? "");
    if (site && !select?.result) countNotice(site, parse(first.data), txn.nowMs);
    return;
  }
  const { gate, until } = data;
  const ticket = ticketIn(data);
  const site = isName(gate) && namespaceOf(gate) === "" ? siteOf(txn, space + gate) : undefined;
  if (!site || !ticket) return;
  const hasEnded = select?.result?.chan === space + resultChannel(ticket.id);
  adopt(txn, site, { ticket, hasEnded, untilMs: isCount(until) ? until : undefined });
}

/** @param data the data of the gate, if the gate is no longer stored */
function siteOf(txn: Txn, gate: StateId, data?: Fields): Site | undefined {
  const name = poolOf(gate);
  const state = peekState(txn, gate);
  if (name === undefined) return undefined;
  const pool = changePool(txn, poolId(name));
  const { bound } = data ?? fieldsOf(state && parse(dataOf(txn, state)));
  if (bound) pool.fallback ??= boundIn(bound);
  return { gate, name, pool };
}

function countNotice({ pool }: Site, notice: unknown, atMs: number): void {
  const { holdMs, freed, startedAt } = fieldsOf(notice);
  if (isCount(holdMs)) restUntil(pool, atMs + holdMs);
  countStart(pool, [startedAt, freed]);
}

function countStart(pool: PoolDraft, [atMs, weight]: readonly unknown[]): void {
  if (typeof atMs === "number" && isCount(Math.ceil(atMs)) && isCount(weight)) addStart(pool, { atMs, weight });
}

function restUntil(pool: PoolDraft, untilMs: number): void {
  pool.restsUntilMs = Math.max(pool.restsUntilMs, wholeMs(untilMs));
}

function convertGate(txn: Txn, draft: Draft): void {
  const stored = fieldsOf(parse(dataOf(txn, draft.now)));
  // A gate of 0.2.0 is a run, and has everything in the carry of its loop.
  const { carry } = fieldsOf(Object.values(fieldsOf(stored["loops"]))[0]);
  const data = carry ? { ...fieldsOf(carry), bound: carry } : stored;
  removeState(txn, draft);
  const site = siteOf(txn, draft.id, data);
  if (site === undefined) return;
  const { starts, heldUntil, isWeighed, holders, heads }: Fields = data;
  const ticketsIn = (list: unknown) => listOf(list).flatMap((one) => ticketIn(one) ?? []);
  site.pool.isGated = false;
  site.pool.isWeighed ||= isWeighed === true;
  for (const start of listOf(starts)) countStart(site.pool, carry ? [start, 1] : listOf(start));
  if (isCount(heldUntil)) restUntil(site.pool, heldUntil);
  for (const ticket of ticketsIn(holders)) adopt(txn, site, { ticket });
  for (const ticket of ticketsIn(heads)) requeue(txn, site, ticket);
  for (const { result } of draft.now.selects) if (result?.op === "recv") countResult(txn, site, result);
  if (stored["codec"] !== undefined) convertEncoded(txn, site, draft);
}

/** Counts a value that the gate has received, but that no worker has handled in a commit. */
function countResult(txn: Txn, site: Site, { chan, data, atMs }: Result): void {
  if (chan === gateChannel(site.gate, "in")) return countNotice(site, parse(data), atMs);
  const ticket = chan?.startsWith(`${site.gate}/~`) ? ticketIn(parse(data)) : undefined;
  if (ticket === undefined) return;
  site.pool.fallback = boundIn(ticket);
  const isQueued = readQueueChannel(chan) !== undefined;
  const { spentAfterMs } = spentAfter(ticket);
  if (isQueued && ticket.weight === undefined)
    adopt(txn, site, { ticket, untilMs: spentAfterMs === undefined ? undefined : atMs + spentAfterMs });
  else if (isQueued || ticket.full !== "drop") requeue(txn, site, ticket);
}

/** A codec hides the data of a gate of 0.2.0. Its cases name its holders. Its starts are unknown, so a rate rests for a period. */
function convertEncoded(txn: Txn, site: Site, { now }: Draft): void {
  const cases = now.selects.flatMap((select) => select.cases);
  for (const one of cases) {
    const chan = (one.op === "recv" && one.chan) || "";
    const id = resultOwner(chan) ?? /^(.+)\/~permit\/[^/]+$/s.exec(chan)?.[1];
    const run = id === undefined ? undefined : openRun(txn, site, id);
    if (run) givePlace(txn, site, run, { as: chan });
  }
  if (!site.gate.startsWith(`${limitType}/rate/`, namespaceOf(site.gate).length)) return;
  restUntil(site.pool, now.updatedAtMs + (boundOf(site.pool).periodMs ?? 0));
  for (const one of cases) if (one.op === "time") restUntil(site.pool, one.deadlineMs);
}

interface Holder {
  readonly ticket: Ticket;
  readonly hasEnded?: boolean;
  /** At a rate, the run counts as started at this time. */
  readonly untilMs?: number | undefined;
}

/** The run has passed the gate. It gets its place if it still has its permit. Otherwise it may count as a start. */
function adopt(txn: Txn, site: Site, { ticket, hasEnded, untilMs }: Holder): void {
  const space = namespaceOf(site.gate);
  const as = space + passOf(ticket);
  const weight = ticket.weight || undefined;
  const { closed } = openChan(txn, as);
  if (closed && parse(closed.value) !== true) return;
  const isValid = !closed && !hasEnded && txn.nowMs < (untilMs ?? Infinity);
  const run = isValid && openChan(txn, space + ticket.permit).closed && openRun(txn, site, space + ticket.id);
  if (run) givePlace(txn, site, run, { as, weight, untilMs });
  else if (untilMs !== undefined) countStart(site.pool, [closed?.atMs ?? Math.min(untilMs, txn.nowMs), weight ?? 1]);
}

/**
 * Opens a run that can get a place. Returns undefined if the run has ended, or has a place or a take at the pool
 * already, because it would then wait for itself.
 */
function openRun(txn: Txn, { gate, pool }: Site, id: StateId): Draft | undefined {
  const run = namespaceOf(id) === namespaceOf(gate) && !roleOf(id) ? openState(txn, id) : undefined;
  if (run === undefined || run.now.anonymous) return undefined;
  const { selects, lock, places = [] } = run.now;
  const cases = selects.flatMap((select) => (select.result ? [] : select.cases));
  const shares = [...places, ...cases.flatMap((one) => (one.op === "take" ? one.needs : []))];
  return (lock ?? selects[0]) && shares.every((one) => poolId(one) !== pool.id) ? run : undefined;
}

/** Gives the run a place. Its lease and its version stay, so its worker notices nothing. */
function givePlace(
  txn: Txn,
  { name, pool }: Site,
  run: Draft,
  { as, weight, untilMs }: { as: string; weight?: number | undefined; untilMs?: number | undefined },
): void {
  const spending = untilMs && { deadlineKey: arm(txn, wholeMs(untilMs), { kind: "spend", holder: run.id, as }) };
  const marks = { phase: "granted", seq: txn.nextSeq(), evict: evictionOf(run.id) } as const;
  run.now.life ??= txn.nextSeq();
  run.quiet = true;
  pool.used += weight ?? 1;
  addPlace(txn, run, { as, ...name, ...(weight && { weight }), ...marks, ...spending });
}

/**
 * Queues a run again whose ticket the gate has received without replying. The run waits for that reply, or is about to.
 */
function requeue(txn: Txn, site: Site, ticket: Ticket): void {
  const space = namespaceOf(site.gate);
  const queue = queueChannel(site.gate, ticket.priority ?? 0);
  const isAsking = (one: Case | undefined) =>
    one?.op === "send"
      ? one.chan === queue && ticketIn(parse(one.data))?.pass === ticket.pass
      : one?.op === "recv" && one.chan === space + gateReplyChannel(passOf(ticket));
  const run = openRun(txn, site, space + ticket.id);
  const select = run?.now.selects.find(({ cases }) => isAsking(cases[0]));
  const delivered = run?.now.lock?.delivered ?? [];
  if (!run || !select || delivered.includes(cancelSelect)) return;
  // The worker would only commit the wait for the reply. No code has begun, so this does not count as a failed attempt.
  if (delivered.includes(select.id)) {
    abandonLease(txn, run);
    run.now.attempt = Math.max(0, run.now.attempt - 1);
  }
  const cases = [takeOf(run.id, { pool: site.name, ticket, queue })];
  replaceSelect(txn, run, select, { id: select.id, choice: "order", cases });
}

/** Whether the cluster may still have gates when it reaches version 3: it has states, or has not finished converting. */
export function mayHaveGates(meta: Meta): boolean {
  if (has(versionOf(meta), "takes")) return meta.settings.isConverting === true;
  return Object.values(meta.counts).some((count) => count > 0);
}
