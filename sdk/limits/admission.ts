/**
 * The way of a run through its limits, before its code runs.
 *
 * The select that starts the run is replaced by a send to the next gate. So the journal knows nothing of limits, and they can
 * change without a new version. A run waits at a gate only while all its permits are of earlier ones, so no two runs wait for
 * each other.
 */
import type { CaseOut, ResultOut, StateOut } from "../../protocol/answers.js";
import { withFacts } from "../../protocol/format.js";
import {
  answerChannel,
  gateChannel,
  passOf,
  queueChannel,
  readGateId,
  readQueueChannel,
  replacedReason,
  ruleId,
} from "../../protocol/limits.js";
import type { Answer, LimitName, Rule, Ticket } from "../../protocol/limits.js";
import { cancelChannel, permitChannel, writtenPart } from "../../protocol/names.js";
import type { CaseBody, CloseItem, PatchBody, SelectBody } from "../../protocol/requests.js";
import { cancelSelect, prioritySelect, readRetrySelect, startSelect, taskOp } from "../../protocol/run.js";
import type { Admission, Pass, StoredData } from "../../protocol/run.js";
import type { Demand } from "../process/limits.js";
import { newGate } from "./gate.js";

export type Decision =
  /** The run is put back. */
  | { readonly patch: PatchBody; readonly data?: StoredData }
  /** Its code runs, and gets this state. The next commit closes these channels. */
  | { readonly state: StateOut; readonly data: StoredData; readonly closes: readonly CloseItem[] };

export interface Arrival {
  readonly state: StateOut;
  readonly data: StoredData;
  /** In the order of their gates. */
  readonly demands: readonly Demand[];
  readonly ruleOf: (limit: LimitName) => Rule | undefined;
}

/** The least time for the start after a rate: if no other gate follows, and if one does. It doubles with each miss. */
const withinMs = { last: 10_000, earlier: 600_000, doublingsMax: 12 } as const;
/** A run is dropped only after this time, in which the gate learns of runs that have just ended. */
const dropAfterMs = 250;
/** A task that has lost so many attempts no longer waits for the next one. So the service counts them, and pauses it. */
const lostMax = 10;

/** The result with which the run, or an attempt of a task, would begin. */
export function wakeOf({ Results }: StateOut, { task }: StoredData): ResultOut | undefined {
  return Results.find(({ Select }) => Select === startSelect || (task && readRetrySelect(Select)?.op === taskOp));
}

export function admit(arrival: Arrival): Decision {
  const { state, data } = arrival;
  const results = state.Results.filter(({ Select }) => Select !== prioritySelect);
  if (results.length === 0 && state.Results.length > 0) return { patch: {} };
  const wake = wakeOf(state, data);
  const ticket = ticketOf(state, wake);
  const admission = data.admission ?? earlierAdmission(arrival, wake, ticket);
  if (admission?.at === undefined)
    return wake && results.length === 1 ? again(arrival, wake, admission) : goOn(arrival);
  if (results.some(({ Select }) => Select === cancelSelect)) return leave(arrival, admission, wake);
  if (wake === undefined) return goOn(arrival);

  const { at, passes } = admission;
  const answer = answerIn(wake, ticket);
  if (answer === undefined) {
    const Cases = [answerChannel(at.pass), gateChannel(at.gate, "answer")].map((Chan) => ({ Op: 1 as const, Chan }));
    return putBack(data, admission, { Add: [{ ID: wake.Select, Cases }] });
  }
  if (typeof answer === "string") {
    const { kind, name: part } = readGateId(at.gate) as LimitName;
    const name = writtenPart(part, at.names);
    const Value = answer === "dropped" ? `it was dropped, because the ${kind} limit ${name} is full` : replacedReason;
    return putBack(data, admission, { Close: [{ Chan: cancelChannel(state.ID), Value }] });
  }
  return next(arrival, wake, { ...admission, passes: [...passes, { ...at, passedAt: answer }] });
}

function ticketOf({ Selects }: StateOut, wake: ResultOut | undefined): Ticket | undefined {
  const [first]: readonly CaseOut[] = Selects.find(({ ID }) => ID === wake?.Select)?.Cases ?? [];
  return first?.Op === 2 && readQueueChannel(first.Chan) ? (first.Data as unknown as Ticket) : undefined;
}

/** Undefined: the gate has taken the ticket, and will answer. */
function answerIn({ Case, At, Data }: ResultOut, ticket: Ticket | undefined): Answer | undefined {
  if (ticket === undefined) return Data as Answer;
  if (Case === 0) return ticket.weight === undefined ? Math.floor(At) : undefined;
  return ticket.full === "drop" ? "dropped" : undefined;
}

/** Of a run that a worker of 0.2.0 has queued, and not begun. It passed a concurrency limit first, and then a rate. */
function earlierAdmission({ state, data, demands }: Arrival, wake?: ResultOut, ticket?: Ticket): Admission | undefined {
  const gate = readQueueChannel(wake?.Chan)?.gate;
  if (!gate || !ticket || ticket.pass !== undefined || (state.Attempt ?? 1) > 1) return undefined;
  if (hasStarted(data) && !data.retried) return undefined;
  const pass = passOf(ticket);
  if (ticket.periodMs === undefined) return { passes: [], at: { gate, pass } };
  const passes = demands.filter(({ limit }) => limit.kind === "concurrency").map(({ gate }) => ({ gate, pass }));
  return { passes: passes.slice(0, 1), at: { gate, pass: `${pass}/rate`, withinMs: withinMs.last } };
}

function hasStarted({ journal }: StoredData): boolean {
  return journal?.some(({ op }) => op === startSelect) ?? true;
}

/** The run does not wait at a gate: it is new or retried, or it has started before. */
function again(arrival: Arrival, wake: ResultOut, admission: Admission | undefined): Decision {
  const { state, data, demands } = arrival;
  const isNew = wake.Select === startSelect && wake.Op > 2 && !admission && (!hasStarted(data) || data.retried);
  // A compensation must not be dropped at a full limit, nor replace another run.
  if (data.retried?.isOwed) return goOn(arrival);
  if (isNew) return next(arrival, wake, { passes: [] });
  const isCounted = demands.some(({ limit }) => limit.attempts) && (data.retries?.[taskOp]?.lost ?? 0) < lostMax;
  if (!isCounted) return goOn(arrival);
  // A worker that does not count attempts has dropped the passes. The run still has its permits.
  const kept = demands.flatMap(({ limit, gate }) => (limit.kind === "concurrency" ? { gate, pass: "" } : []));
  return next(arrival, wake, { passes: admission?.passes ?? kept, isAttempt: true, ...lostIn(state) });
}

/** A put-back resets the attempts of a state, and drops the details of its last lease. */
function lostIn({ Attempt = 1, LastDetails }: StateOut, before?: Admission): Pick<Admission, "lost" | "details"> {
  const lost = (before?.lost ?? 0) + Attempt - 1;
  return lost === 0 ? {} : { lost, details: LastDetails ?? before?.details };
}

const limitOf = (gate: string) => ruleId(readGateId(gate) as LimitName);

/** The run is too late for a rate, or the limit was lowered. */
function isVoid({ gate, passedAt = Infinity, withinMs = Infinity }: Pass, { state, ruleOf }: Arrival): boolean {
  return passedAt + withinMs < state.UpdatedAt || passedAt < (ruleOf(readGateId(gate) as LimitName)?.loweredAt ?? 0);
}

/** Sends the run to the first gate that it lacks, or starts it. A key function may give another key each time. */
function next(arrival: Arrival, wake: ResultOut, admission: Admission): Decision {
  const { state } = arrival;
  const demands = arrival.demands.filter(
    ({ limit }) => !admission.isAttempt || limit.kind !== "rate" || limit.attempts,
  );
  const passes = demands.map(({ gate }) => admission.passes.find((pass) => limitOf(pass.gate) === limitOf(gate)));
  // A worker that has died may have started it without saying so.
  const lost = passes.every((pass) => pass !== undefined) && (state.Attempt ?? 1) > 1 && lostIn(state, admission);
  const isSpent = (n: number) => lost && demands[n]?.limit.attempts && (lost.lost ?? 0) < lostMax;
  const position = passes.findIndex((pass, n) => pass === undefined || isVoid(pass, arrival) || isSpent(n));
  const kept = passes.slice(0, position < 0 ? undefined : position) as Pass[];
  const returned = admission.passes.filter((pass) => pass.pass !== "" && !kept.includes(pass));
  const closes = returned.map((pass) => closeOf(pass, Boolean(lost)));
  if (position < 0) return start(arrival, wake, { ...admission, passes: kept }, closes);
  const late = passes[position] && { late: (admission.late ?? 0) + 1, ...lost };
  const { at, patch } = queue({ ...arrival, demands: demands.slice(position) }, wake, { ...admission, ...late });
  const Close = [...closes, ...(arrival.data.admission ? [] : [{ Chan: permitChannel(state.ID, arrival.data) }])];
  const closing = Close.length > 0 && { Close, Own: Close.map(({ Chan }) => Chan) };
  return putBack(arrival.data, { ...admission, ...late, passes: kept, at }, { ...patch, ...closing });
}

/** Ends a permit. At a rate, a run that has started counts from now on. */
function closeOf({ pass: Chan, withinMs }: Pass, hasStarted: boolean): CloseItem {
  return hasStarted && withinMs !== undefined ? { Chan, Value: true } : { Chan };
}

/** @param demands those that are left */
function queue({ state, data, demands, ruleOf }: Arrival, wake: ResultOut, { late = 0, isAttempt }: Admission) {
  const [{ gate, limit, weight, names }, ...later] = demands as [Demand, ...Demand[]];
  const { ID: id, Selects, Priority = 0, UpdatedAt, Callback } = state;
  const { periodMs } = limit.bound;
  const permit = permitChannel(id, data);
  const leastMs = Math.max(periodMs ?? 0, later.length > 0 ? withinMs.earlier : withinMs.last);
  const times = periodMs !== undefined && { withinMs: leastMs * 2 ** Math.min(late, withinMs.doublingsMax) };
  const at = { gate, pass: `${permit}/${data.turn}`, ...times, ...(names.length > 0 && { names }) };
  // A gate with too many priorities may not have heard this one. Then the select is still in use.
  const priority = Selects.some(({ ID, Result }) => ID === prioritySelect && Result === undefined) ? 0 : Priority;
  const full = isAttempt ? undefined : limit.full;
  const Data: Ticket = {
    ...{ ...limit.bound, id, permit, pass: at.pass, ...times },
    ...{ ...(priority !== 0 && { priority }), ...(weight !== 1 && { weight }), ...(full && { full }) },
  };
  const grace = full === "drop" && periodMs === undefined && { NotBefore: Math.ceil(UpdatedAt) + dropAfterMs };
  const Cases: CaseBody[] = [
    { Op: 2, Chan: queueChannel(gate, priority), Data },
    { Op: 2, Chan: gateChannel(gate, full ? "full" : "next"), Data, ...grace },
  ];
  const told: SelectBody = {
    ID: prioritySelect,
    Cases: [{ Op: 2, Chan: gateChannel(gate, "priority"), Data: priority }],
  };
  const Add: SelectBody[] = [...(priority === 0 ? [] : [told]), { ID: wake.Select, Cases, Choice: "order" }];
  const Spawn = [{ ...newGate(gate, limit.bound, ruleOf(limit), UpdatedAt), ...(Callback && { Callback }) }];
  return { at, patch: { Add, Spawn } };
}

/** With the same data and the same select, a worker would take the next hand-out for this one. */
function putBack(data: StoredData, admission: Admission, patch: PatchBody): Decision {
  return { patch, data: { ...withFacts(data, { isQueued: true }), admission, turn: data.turn + 1 } };
}

function start(arrival: Arrival, wake: ResultOut, admission: Admission, returned: readonly CloseItem[]): Decision {
  const { state, data, demands } = arrival;
  const { passes, lost = 0, details } = admission;
  const rates = passes.filter(({ withinMs }) => withinMs !== undefined);
  const permits = passes.flatMap(({ gate, pass, withinMs }) => (withinMs ? [] : { gate, pass }));
  const held = demands.some(({ limit }) => limit.attempts) && { passes: permits };
  // The journal gets neither a ticket nor an answer.
  const plain: ResultOut = { Select: wake.Select, Case: 0, Op: 4, Ok: true, At: wake.At, Index: wake.Index };
  const { Results, Attempt = 1, LastDetails = details } = state;
  const seen = { Results: Results.map((one) => (one === wake && one.Op < 3 ? plain : one)), Attempt: Attempt + lost };
  return {
    state: { ...state, ...seen, ...(LastDetails !== undefined && { LastDetails }) },
    data: admitted(data, held || undefined),
    closes: [...rates.map((pass) => closeOf(pass, true)), ...returned],
  };
}

/** The run is cancelled before it has started. A worker that died may have started it. */
function leave({ state, data }: Arrival, { passes, at }: Admission, wake: ResultOut | undefined): Decision {
  const Results = state.Results.filter((one) => one !== wake);
  const Selects = state.Selects.filter(({ ID }) => ID !== wake?.Select);
  const rates = [...passes, ...(at ? [at] : [])].filter(({ withinMs }) => withinMs !== undefined);
  const closes = rates.map((pass) => closeOf(pass, wake !== undefined && (state.Attempt ?? 1) > 1));
  return { state: { ...state, Results, Selects }, data: admitted(data, undefined), closes };
}

function goOn({ state, data }: Arrival): Decision {
  return { state, data, closes: [] };
}

function admitted(data: StoredData, admission: Admission | undefined): StoredData {
  if (data.admission === undefined) return data;
  return { ...withFacts(data, { isQueued: false }), admission };
}
