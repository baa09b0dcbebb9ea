/**
 * What must be true of the records after each entry, checked over all records. It knows the types of the records, but
 * not the engine.
 */
import { isSharedChannel, owedLabel } from "../../../../protocol/frozen/names.ts";
import { isAbandonedHolder } from "../../../../select/leases/abandoned.ts";
import { dataInStateMax } from "../../../../select/states/data.ts";
import { historyKeys } from "../../../../select/states/history.ts";
import { dueOf, isDeadlineKey, keys } from "../../../../select/keys.ts";
import type { PendingRecord } from "../../../../select/leases/pending.ts";
import type { Pool, Ticket } from "../../../../select/limits/types.ts";
import { checkOffers, isParked, returnedIn, withoutLines } from "./offers.ts";
import { checkLimits } from "./limits.ts";
import { checkJournals } from "../journals.ts";
import { unpackAll } from "./packed.ts";
import type { Deadline } from "../../../../select/timers/timer.ts";
import type { Case, Chan, Demand, Meta, Raw, Select, State, Waiter, WaitQueue } from "../../../../select/types.ts";

/** All records of one store, sorted by kind. Names that clients choose contain no `\0`, so keys can be split. */
export interface Records {
  readonly states: ReadonlyMap<string, State>;
  readonly chans: ReadonlyMap<string, Chan>;
  readonly waiters: ReadonlyMap<string, Waiter>;
  readonly deadlines: ReadonlyMap<string, Deadline>;
  readonly pending: ReadonlyMap<string, PendingRecord>;
  readonly demands: ReadonlyMap<string, Demand>;
  readonly requests: ReadonlyMap<string, unknown>;
  readonly values: ReadonlyMap<string, unknown>;
  readonly data: ReadonlyMap<string, unknown>;
  readonly entries: ReadonlyMap<string, Raw>;
  readonly history: ReadonlyMap<string, string>;
  readonly pools: ReadonlyMap<string, Pool>;
  readonly tickets: ReadonlyMap<string, Ticket>;
  readonly rows: ReadonlyMap<string, string>;
  readonly meta: Meta | undefined;
}

export function readRecords(records: Iterable<readonly [string, unknown]>): Records {
  const kinds: Record<string, Map<string, unknown>> = {};
  for (const kind of ["s", "c", "w", "t", "p", "q", "r", "v", "d", "j", "h", "o", "k", "l", "g"])
    kinds[kind] = new Map();
  let meta: Meta | undefined;
  for (const [key, value] of unpackAll(records)) {
    if (key === keys.meta) {
      meta = value as Meta;
      continue;
    }
    const kind = kinds[isDeadlineKey(key) ? "t" : key.slice(0, 1)];
    if (!kind || key[1] !== "\0") throw new Error(`a key of no known kind: ${JSON.stringify(key)}`);
    kind.set(key, value);
  }
  const of = <T>(kind: string) => kinds[kind] as ReadonlyMap<string, T>;
  return {
    states: new Map([...of<State>("s").values()].map((state) => [state.id, state])),
    chans: new Map([...of<Chan>("c").values()].map((chan) => [chan.id, chan])),
    waiters: of("w"),
    deadlines: of("t"),
    pending: of("p"),
    demands: of("q"),
    requests: of("r"),
    values: of("v"),
    data: of("d"),
    entries: of("j"),
    history: of("h"),
    pools: of("o"),
    tickets: of("k"),
    rows: of("l"),
    meta,
  };
}

type Report = (problem: string) => void;

/** A single waiter is stored in the record of its channel. Here it is treated like all other waiters. */
function withSoles(records: Records, report: Report): Records {
  const waiters = new Map(records.waiters);
  for (const { id, sendq, recvq } of records.chans.values()) {
    for (const [side, { head, tail, count, sole }] of [["send", sendq] as const, ["recv", recvq] as const]) {
      if (sole === undefined || head === undefined) continue;
      if (tail !== undefined || count !== 1 || waiters.has(head)) report(`${id} ${side}: not alone`);
      waiters.set(head, { ...sole, chan: id, side });
    }
  }
  return { ...records, waiters };
}

const owns = (state: State | undefined, waiter: { readonly select: string }) =>
  state?.selects.find((select) => select.id === waiter.select);

function walk(records: Records, chan: Chan, side: "send" | "recv", report: Report): readonly Waiter[] {
  const queue: WaitQueue = side === "send" ? chan.sendq : chan.recvq;
  const found: Waiter[] = [];
  let prev: string | undefined;
  let key = queue.head;
  while (key !== undefined && found.length <= queue.count) {
    const waiter = records.waiters.get(key);
    if (!waiter) {
      report(`${chan.id} ${side}: link to a missing waiter`);
      return found;
    }
    if (waiter.prev !== prev) report(`${chan.id} ${side}: prev link broken`);
    if (waiter.chan !== chan.id || waiter.side !== side) report(`${chan.id} ${side}: waiter of another queue`);
    const before = found.at(-1);
    if (before && ((waiter.priority ?? 0) - (before.priority ?? 0) || before.sinceMs - waiter.sinceMs) > 0)
      report(`${chan.id} ${side}: a later waiter stands first`);
    found.push(waiter);
    prev = key;
    key = waiter.next;
  }
  if (found.length !== queue.count) report(`${chan.id} ${side}: count ${queue.count}, linked ${found.length}`);
  if ((queue.sole ? queue.head : queue.tail) !== prev) report(`${chan.id} ${side}: tail is not the last waiter`);
  return found;
}

function checkChan(records: Records, chan: Chan, report: Report): number {
  const senders = walk(records, chan, "send", report);
  const receivers = walk(records, chan, "recv", report);
  const parties = new Set([...senders, ...receivers].map((waiter) => `${waiter.state}\0${waiter.select}`));
  if (senders.length > 0 && receivers.length > 0 && parties.size > 1) report(`${chan.id}: partners left unmatched`);
  const returned = returnedIn(records, chan, report);
  if (chan.count - returned > chan.buffer) report(`${chan.id}: ${chan.count} values in a buffer of ${chan.buffer}`);
  if (chan.count > 0 && receivers.length > 0) report(`${chan.id}: a receiver waits beside buffered values`);
  const isWaking = [...records.deadlines.values()].some((one) => one.kind === "wake" && one.chan === chan.id);
  if (chan.count < chan.buffer && senders.length > 0 && !isWaking) report(`${chan.id}: a sender waits beside room`);
  if (chan.closed && parties.size > 0 && !isWaking) report(`${chan.id}: closed, and somebody waits`);
  if (chan.closed && !chan.explicit) report(`${chan.id}: closed but not explicit`);
  if (chan.owners?.length === 0 || (chan.ownedKey && !chan.owners)) report(`${chan.id}: its owners are wrong`);
  const lists = ({ id, listed }: State) => listed?.some((rest) => id + rest === chan.id);
  if (chan.owners && !chan.ownedKey && ![...records.states.values()].some(lists))
    report(`${chan.id}: it has no deadline, and no state lists it`);
  if (chan.ownedKey && !records.deadlines.has(chan.ownedKey)) report(`${chan.id}: nobody looks for its owners`);
  if (!chan.explicit && ((parties.size + returned === 0 && !chan.owners) || chan.buffer > 0))
    report(`${chan.id}: an implicit record without waiters`);
  for (let at = 0; at < chan.count; at += 1) {
    if (!records.values.has(keys.value(chan.id, chan.first + at))) report(`${chan.id}: value ${at} missing`);
  }
  return senders.length + receivers.length;
}

function checkUnresolved(records: Records, state: State, select: Select, report: Report): void {
  const name = `${state.id}/${select.id}`;
  if (select.offered?.suspendedMs !== undefined) return;
  const armed = (kind: Deadline["kind"], at: number) =>
    [...records.deadlines].filter(
      ([, one]) =>
        one.kind === kind && "case" in one && one.seq === select.seq && one.case === at && one.state === state.id,
    );
  select.cases.forEach((one, at) => {
    const waits = records.waiters.has(keys.waiter(select.seq, at));
    if (one.op === "default") report(`${name}: parked although it has a default`);
    else if (one.op === "time") {
      const found = armed("time", at);
      const due = found[0] && dueOf(found[0][0]);
      if (found.length !== 1 || due !== one.deadlineMs) report(`${name}: case ${at} is not armed for its deadline`);
    } else if (one.op === "take") {
      const hasLeft = state.hasLeftQueues === true && one.as?.startsWith("take.") === true;
      if (!hasLeft && records.tickets.has(keys.ticket(select.seq)) === armed("notBefore", at).length > 0)
        report(`${name}: its take must either have a ticket or be armed for later`);
    } else if (one.chan === null || (select.offered?.isMuted && isSharedChannel(state.id, one.chan, one.op))) {
      if (waits) report(`${name}: a nil case waits`);
    } else if (select.offered && one.op === "send" && records.chans.get(one.chan)?.closed) {
      const isOpen = (other: Case) => other.op === "send" && other.chan && !records.chans.get(other.chan)?.closed;
      if (
        !waits &&
        !select.cases.some(isOpen) &&
        select.cases.every(
          (_, i) => !records.waiters.has(keys.waiter(select.seq, i)) && armed("notBefore", i).length === 0,
        )
      )
        report(`${name}: all its channels are closed`);
    } else if (waits === armed("notBefore", at).length > 0) {
      report(`${name}: case ${at} must either wait or be armed for later`);
    }
  });
}

function checkWaiters(records: Records, report: Report): void {
  for (const [key, waiter] of records.waiters) {
    const select = owns(records.states.get(waiter.state), waiter);
    if (!select || !isParked(select)) report(`${waiter.state}/${waiter.select}: waits although resolved or gone`);
    else if (key !== keys.waiter(select.seq, waiter.case))
      report(`${waiter.state}/${waiter.select}: waiter of another seq`);
    const one = select?.cases[waiter.case];
    if (one?.op !== waiter.side || one.chan !== waiter.chan) report(`${waiter.chan}: waiter does not match its case`);
  }
}

function checkDeadline(records: Records, key: string, deadline: Deadline, report: Report): void {
  if (deadline.kind === "request") {
    if (!records.requests.has(deadline.key)) report(`deadline of a forgotten request`);
    return;
  }
  // Many wait on a channel, and the next entries wake them. They may be gone by then.
  if (deadline.kind === "wake" || deadline.kind === "values" || deadline.kind === "journal") return;
  if (deadline.kind === "limit" || deadline.kind === "spend") return;
  if (deadline.kind === "pool") {
    if (records.pools.get(keys.pool(deadline.pool))?.deadlineKey !== key) report(`a deadline of no pool`);
    return;
  }
  if (deadline.kind === "closed") {
    if (records.chans.get(deadline.chan)?.closed?.deadlineKey !== key) report(`${deadline.chan}: deleted without need`);
    return;
  }
  if (deadline.kind === "owned") {
    if (records.chans.get(deadline.chan)?.ownedKey !== key) report(`${deadline.chan}: looked at without need`);
    return;
  }
  const state = records.states.get(deadline.state);
  const holds = () => {
    switch (deadline.kind) {
      case "lease":
        return state?.lock?.deadlineKey === key && state.lock.token === deadline.token;
      case "delay":
        return state?.delayed?.deadlineKey === key;
      case "retain":
        return state?.retainKey === key;
      case "time":
      case "notBefore": {
        const select = owns(state, deadline);
        return select !== undefined && isParked(select) && select.seq === deadline.seq;
      }
    }
  };
  if (!holds()) report(`${deadline.state}: a ${deadline.kind} deadline that nobody waits for`);
}

/** The pending index has to tell polls and callbacks apart after a restart. */
function isPlaceOf({ id, callback }: State, record: PendingRecord | undefined): boolean {
  return record?.id === id && record.taker === (callback === undefined ? "poll" : "callback");
}

/** The status that follows from the other fields of the record. */
export function statusOf(state: Pick<State, "paused" | "lock" | "selects" | "failed">): State["status"] {
  if (state.paused) return "paused";
  if (state.lock) return "running";
  if (state.selects.some((select) => select.result)) return "pending";
  if (state.selects.length > 0) return "waiting";
  return state.failed ? "failed" : "done";
}

function checkState(records: Records, state: State, report: Report): void {
  const ids = new Set(state.selects.map((select) => select.id));
  if (ids.size !== state.selects.length) report(`${state.id}: two selects with one ID`);
  for (const select of state.selects) if (!select.result) checkUnresolved(records, state, select, report);
  for (const id of state.lock?.delivered ?? []) {
    if (!state.selects.find((select) => select.id === id)?.result)
      report(`${state.id}: ${id} delivered without result`);
  }
  if (state.anonymous) {
    if (state.selects.length !== 1 || state.selects[0]?.result) report(`${state.id}: an anonymous carrier left over`);
    const carrier = records.demands.get(keys.demand(state.anonymous.demand));
    if (carrier?.kind !== "select" || carrier.match !== state.id) report(`${state.id}: nobody waits for it`);
    return;
  }
  checkOffers(records.states, state, report);
  if (state.status !== statusOf(state)) report(`${state.id}: status ${state.status}, must be ${statusOf(state)}`);
  const indexed = state.pendingSeq !== undefined;
  if (indexed !== (state.status === "pending" && !state.delayed))
    report(`${state.id}: ${state.status}, index ${indexed}`);
  if (state.pendingSeq !== undefined && !isPlaceOf(state, records.pending.get(keys.pending(state.pendingSeq)))) {
    report(`${state.id}: its place in the pending index is taken or empty`);
  }
  const held: readonly (readonly [string, number | undefined] | undefined)[] = [
    state.lock && [state.lock.deadlineKey, state.lock.untilMs],
    state.delayed && [state.delayed.deadlineKey, state.delayed.untilMs],
    state.retainKey === undefined ? undefined : [state.retainKey, undefined],
  ];
  for (const one of held) {
    if (!one) continue;
    if (!records.deadlines.has(one[0])) report(`${state.id}: a deadline is not armed`);
    if (one[1] !== undefined && dueOf(one[0]) !== one[1]) report(`${state.id}: armed for another time`);
  }
  const isAbandoned = isAbandonedHolder(state);
  const isRemovable = (state.status === "done" || state.status === "failed" || isAbandoned) && !state.limit;
  // A state with a failed compensation may have a stored removal, which the engine drops when it is due.
  const isKept = state.labels?.includes(owedLabel) === true || state.unread !== undefined;
  if (state.retainKey === undefined ? isRemovable && !isKept && !isAbandoned : !isRemovable)
    report(`${state.id}: ${state.status}, retention wrong`);
}

/** The engine keeps these counts for the metrics. */
function checkCounts({ meta, states, chans, values }: Records, report: Report): void {
  const closed = [...chans.values()].filter((chan) => chan.closed?.atMs !== undefined).length;
  if (closed !== (meta?.closed ?? 0)) report(`${closed} channels have a time of closing, counted ${meta?.closed}`);
  const { sent, received, buffered, dropped = 0 } = meta?.values ?? { sent: 0, received: 0, buffered: 0 };
  if (buffered !== values.size) report(`${values.size} values are buffered, counted ${buffered}`);
  if (sent !== received + buffered + dropped)
    report(`${sent} values sent, ${received} received, ${buffered} buffered, ${dropped} dropped`);
  const counts: Record<string, number> = { waiting: 0, pending: 0, running: 0, done: 0, failed: 0, paused: 0 };
  for (const { status, anonymous } of states.values()) if (!anonymous) counts[status] = (counts[status] ?? 0) + 1;
  for (const [status, count] of Object.entries(meta?.counts ?? {})) {
    if (counts[status] !== count) report(`${counts[status]} states are ${status}, counted ${count}`);
  }
}

/** Whether `demand` takes `state`. */
export function matches(demand: Demand, state: State): boolean {
  if (demand.kind === "select" || demand.kind === "caller") return false;
  if (state.callback) return false;
  return demand.kind === "state" ? state.id === demand.match : state.id.startsWith(demand.match);
}

/** @returns every broken invariant, in words; empty when all hold */
export function checkInvariants(stored: Records): readonly string[] {
  const problems: string[] = [];
  const report: Report = (problem) => problems.push(problem);
  const records = withSoles(stored, report);
  let linked = 0;
  let values = 0;
  for (const one of records.deadlines.values()) if (one.kind === "values") values += one.count;
  let indexed = 0;
  for (const chan of records.chans.values()) {
    linked += checkChan(records, chan, report);
    values += chan.count;
  }
  if (linked !== records.waiters.size) report(`${records.waiters.size} waiters, ${linked} of them linked`);
  if (values !== records.values.size) report(`${records.values.size} buffered values, ${values} of them in a buffer`);
  checkCounts(records, report);
  checkWaiters(records, report);
  checkJournals(records, report);
  checkLimits({ ...records, rows: withoutLines(stored, report) }, report);
  const pages = [...records.states.values()].flatMap(historyKeys);
  if (pages.sort().join() !== [...records.history.keys()].sort().join()) report(`pages of history missing or left`);
  for (const [key, deadline] of records.deadlines) checkDeadline(records, key, deadline, report);
  for (const state of records.states.values()) {
    checkState(records, state, report);
    if (state.pendingSeq !== undefined) indexed += 1;
  }
  if (indexed !== records.pending.size) report(`${records.pending.size} pending records for ${indexed} pending states`);
  for (const demand of records.demands.values()) {
    const carries = demand.kind === "select";
    if (demand.holders.length === 0) report(`demand ${demand.seq}: nobody waits for it`);
    if (carries ? !records.states.get(demand.match)?.anonymous : demand.slots <= 0)
      report(`demand ${demand.seq}: idle`);
    for (const state of records.states.values()) {
      if (state.pendingSeq !== undefined && matches(demand, state))
        report(`${state.id}: pending beside a parked demand`);
    }
  }
  for (const [key, data] of records.data) {
    const state = records.states.get(key.slice(2));
    if (state === undefined) report(`data of a state that is gone`);
    if (state?.data !== undefined) report(`${state.id}: data in two places`);
    if ((data as Raw).length <= dataInStateMax) report(`${state?.id}: small data in a record of its own`);
  }
  return problems;
}
