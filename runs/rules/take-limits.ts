/**
 * Decides whether a run that was handed out may begin, or must first take places at its limits. The SDK's worker asks before it
 * runs the code, and a node asks for workers that have only HTTP.
 *
 * The starter has predicted what the definition says, and this corrects it. The take stands in the select that starts the run or
 * its next attempt. So the journal knows nothing of limits, and they can change without a new version.
 */
import { caseOps } from "../../protocol/case-ops.js";
import type { CaseOut, PlaceOut, ResultOut, StateOut } from "../../protocol/responses.js";
import { factsOf, readData, withFacts } from "../format/format.js";
import { readGateId, readQueueChannel, readRuleId, replacedReason, ruleId } from "../../protocol/frozen/limits.js";
import type { Ticket } from "../../protocol/limits.js";
import { cancelChannel, isPassOf, splitId, cancelSelect } from "../../protocol/frozen/names.js";
import { writtenPart } from "../../protocol/names.js";
import type { NeedBody, PatchBody, SelectBody, RunNeed } from "../../protocol/requests.js";
import { prioritySelect, readRetrySelect, startSelect, taskOp } from "../format/run.js";
import type { LeaseDetails, Queued, StoredData } from "../format/run.js";
import { attemptPlaces, interruption, namesIn, startNow, startOf, startPlaces, takeOf } from "../format/start.js";

export interface Arrival {
  readonly state: StateOut;
  readonly data: StoredData;
  readonly needs: readonly RunNeed[];
  /** Those of the definition. Undefined leaves the run as it was started. */
  readonly options?: { readonly timeoutMs: number | undefined; readonly priority: number | undefined } | undefined;
}

export type Decision = LimitsCommit | Admitted;

export interface LimitsCommit {
  readonly kind: "putBack";
  readonly patch: PatchBody;
  /** Undefined: it stays as it is. */
  readonly data?: StoredData;
}

/** The code runs, and gets this state. */
export interface Admitted {
  readonly kind: "admitted";
  readonly state: StateOut;
  readonly data: StoredData;
  /** Names of places to spend when the work has begun, and to give back. */
  readonly spend: readonly string[];
  readonly free: readonly string[];
}

/** A task that has lost so many attempts no longer waits for the next one. So the service counts them, and pauses it. */
const lostMax = 10;

/** The result with which the run, or an attempt of a task, would begin. */
export function wakeOf({ Results }: StateOut, { task }: StoredData): ResultOut | undefined {
  return Results.find(({ Select }) => Select === startSelect || (task && readRetrySelect(Select)?.op === taskOp));
}

export function admit(arrival: Arrival): Decision {
  const { state, data, needs } = arrival;
  // A worker up to 0.3 has told a gate the priority of the run.
  const results = state.Results.filter(({ Select }) => Select !== prioritySelect);
  if (results.length === 0 && state.Results.length > 0) return { kind: "putBack", patch: {} };
  const wake = wakeOf(state, data);
  const cancel = results.find(({ Select }) => Select === cancelSelect);
  if (cancel && hasBegunFirstStep(arrival, wake)) return wake ? begin(arrival, wake) : leaveQueue(arrival);
  // A compensation must not wait for a limit.
  if (wake === undefined || data.retried?.isOwed) return admitted(arrival);
  const isFirst = isFirstStart(arrival, wake);
  const due = isFirst ? needs : needs.filter(({ attempts }) => attempts);
  const isWaiting = isFirst ? due.length > 0 || isTake(wake) : due.length > 0;
  if (isWaiting && cancel) return leave(arrival, wake);
  // A put-back would lose the other results.
  if (results.length > 1) return admitted(arrival);
  return isFirst ? firstStart(arrival, wake) : nextAttempt({ ...arrival, needs: due }, wake);
}

/** A worker up to 0.3 has asked for a send or a receive at a gate. */
function isTake({ Op }: ResultOut): boolean {
  return Op !== caseOps.time && Op !== caseOps.default;
}

/** The run is new or retried, and no worker has stored that it has begun. */
function isFirstStart({ data }: Arrival, wake: ResultOut): boolean {
  const queued = data.admission?.at ? data.admission : data.queued;
  if (wake.Select !== startSelect || queued?.isAttempt) return false;
  if (queued || data.journal?.every(({ op }) => op !== startSelect)) return true;
  return data.retried !== undefined && !isTake(wake);
}

/** The first step of a workflow begins before the journal has the start. An interruption must then let the code compensate. */
function hasBegunFirstStep(arrival: Arrival, wake: ResultOut | undefined): boolean {
  const { state, data } = arrival;
  if (data.task || data.journal?.length !== 0 || !state.Selects.some(({ ID }) => ID === startSelect)) return false;
  const { begun, hidden } = (lostIn(arrival).details ?? {}) as LeaseDetails;
  const hasRecord = (begun ?? hidden ?? data.retries ?? data.ended?.[0]) !== undefined;
  return hasRecord || (wake !== undefined && wake.Ok && hasLostWorker(state, wake));
}

function hasLostWorker({ Attempt = 1 }: StateOut, wake: ResultOut): boolean {
  return Attempt > 1 && isTake(wake);
}

// ------------------------------------------------------------------------------------------------------------- places

/** The places that the run has because of its definition. Those of a worker up to 0.3 are named after a channel. */
function placesOf({ ID, Places = [] }: StateOut): PlaceOut[] {
  const isOwn = (name: string) => isPassOf(splitId(ID).id, splitId(name).id);
  return Places.filter(({ As }) => As === startPlaces || As === attemptPlaces || isOwn(As));
}

function namesOf(places: readonly PlaceOut[]): string[] {
  return [...new Set(places.map(({ As }) => As))];
}

function ratesOf(state: StateOut): PlaceOut[] {
  return placesOf(state).filter(({ Limit }) => readRuleId(splitId(Limit).id)?.kind === "rate");
}

/** The names of the places that the rates of its definition have reserved for the run, and have not counted yet. */
export function reservedIn(state: StateOut): string[] {
  return namesOf(ratesOf(state));
}

/** A function may give another key or weight each time. So only the first worker corrects those. */
function isFor(need: RunNeed, { Limit, Key, Weight = 1 }: NeedBody, { queued, admission }: StoredData): boolean {
  const isChecked = (queued?.takes ?? admission) !== undefined;
  return need.Limit === splitId(Limit).id && (isChecked || (need.Key === Key && (need.Weight ?? 1) === Weight));
}

function hasPlaces({ state, data, needs }: Arrival): boolean {
  const valid = placesOf(state).filter(({ Stale }) => !Stale);
  return needs.every((need) => valid.some((place) => isFor(need, place, data)));
}

// -------------------------------------------------------------------------------------------------------- first start

function firstStart(arrival: Arrival, wake: ResultOut): Decision {
  const { state, data, needs } = arrival;
  const [first] = state.Selects.find(({ ID }) => ID === wake.Select)?.Cases ?? [];
  const asked = needs.filter((need) => first?.Needs?.some((one) => isFor(need, one, data)) ?? isTake(wake));
  const refusal = data.retried ? undefined : refusalOf(wake, asked);
  if (refusal !== undefined)
    return { kind: "putBack", patch: { Close: [{ Chan: cancelChannel(state.ID), Value: refusal, IfOpen: true }] } };

  const startAt = first?.At ?? first?.NotBefore;
  const corrected = correctionOf(arrival, startAt ?? Math.floor(state.CreatedAt));
  const places = placesOf(state);
  if (corrected === undefined && needs.length === 0) return { ...begin(arrival, wake), ...unused(state, wake) };
  const held = needs.filter(({ Limit }) => Limit !== spentRate(first));
  const isPlaced = hasPlaces({ ...arrival, needs: held }) && places.length === held.length;
  if (isPlaced && hasLostWorker(state, wake) && needs.some(({ attempts }) => attempts))
    return nextAttempt({ ...arrival, needs: needs.filter(({ attempts }) => attempts) }, wake);
  if (isPlaced && corrected === undefined) return begin(arrival, wake);

  // A run with a past only waits. A limit that has let the run pass before does not drop it now.
  const onlyWaits = (need: RunNeed) => data.retried !== undefined || (need.Full === "drop" && asked.includes(need));
  const wanted = needs.map((need) => (onlyWaits(need) ? { ...need, Full: undefined } : need));
  const start = startOf({ id: state.ID, needs: wanted, startAt });
  const isKept = isPlaced && places.every(({ As }) => As === startPlaces);
  const { spend: Spend, free: Free } = unused(state, wake);
  const patch = {
    ...corrected?.patch,
    ...(!isKept && Free.length > 0 && { Spend, Free }),
    Add: [start, ...(corrected?.patch.Add ?? [])],
  };
  return { kind: "putBack", patch, data: waiting({ ...arrival, data: corrected?.data ?? data }) };
}

/** A worker of 0.2.0 reports no start. So the rate at which it has queued a run counts that run when it passes. */
function spentRate(first: CaseOut | undefined): string | undefined {
  const gate = readGateId(splitId(readQueueChannel(first?.Chan)?.gate ?? "").id);
  const ticket = first?.Data as Partial<Ticket> | null | undefined;
  return gate?.kind === "rate" && ticket && ticket.pass === undefined ? ruleId(gate) : undefined;
}

/** Why a full limit has ended the take. Undefined if it has not, or if the definition does not say what the starter has thought. */
function refusalOf({ Data }: ResultOut, asked: readonly RunNeed[]): string | undefined {
  if (Data === "replaced" && asked.some(({ Full }) => Full === "replace")) return replacedReason;
  const limits = asked.flatMap(({ Limit, Full, names }) => {
    const limit = Data === "dropped" && Full === "drop" ? readRuleId(Limit) : undefined;
    return limit ? `the ${limit.kind} limit ${writtenPart(limit.name, names)}` : [];
  });
  return limits.length === 0 ? undefined : `it was dropped, because ${limits.join(" or ")} is full`;
}

/** Gives the run the timeout and the priority of its definition, unless its start has had its own. Undefined if it has them. */
function correctionOf({ state, data, options }: Arrival, startAt: number): Omit<LimitsCommit, "kind"> | undefined {
  const { ID: id, Priority = 0 } = state;
  // A starter up to 0.3 does not say which options it has left out.
  const isOpen = (option: "timeout" | "priority", value: number | undefined) =>
    data.defaults?.includes(option) ?? (factsOf(data).isUnpinned === true && !value);
  if (options === undefined) return undefined;
  const { timeoutMs, priority = 0 } = options;
  const patch = isOpen("priority", Priority) && priority !== Priority ? { Priority: priority } : undefined;
  if (!isOpen("timeout", data.timeoutMs) || timeoutMs === data.timeoutMs) return patch && { patch };
  const timed = { ...withFacts(data, { isExtended: true }), timeoutMs, timeoutFrom: "definition" as const };
  const Add = [interruption({ id, data: readData(timed), startAt: data.retried?.at ?? startAt })];
  return { patch: { ...patch, Replace: [cancelSelect], Add }, data: timed };
}

// ----------------------------------------------------------------------------------------------------------- attempts

/** The run has started before. `needs` are the rates that count each attempt. */
function nextAttempt(arrival: Arrival, wake: ResultOut): Decision {
  const { state, data, needs } = arrival;
  const lost = (data.retries?.[taskOp]?.lost ?? 0) + (lostIn(arrival).lost ?? 0);
  const isUsed = hasLostWorker(state, wake) || !isTake(wake);
  if (needs.length === 0 || lost >= lostMax || (hasPlaces(arrival) && !isUsed)) return begin(arrival, wake);
  const wanted = needs.map((need) => ({ ...need, Full: undefined }));
  const select: SelectBody = { ID: wake.Select, Cases: [takeOf(state.ID, wanted, attemptPlaces)] };
  const Spend = namesOf(ratesOf(state)).filter((name) => isUsed || name !== attemptPlaces);
  return { kind: "putBack", patch: { Add: [select], Spend, Free: [attemptPlaces] }, data: waiting(arrival, true) };
}

/** A put-back resets the attempts of a state, and drops the details of its last lease. */
function lostIn({ state, data }: Arrival): Pick<Queued, "lost" | "lostAt" | "details"> {
  const before: Queued = data.admission ?? data.queued ?? {};
  const { Attempt = 1, LastErrorAt = before.lostAt, LastDetails = before.details } = state;
  return { lost: (before.lost ?? 0) + Attempt - 1 || undefined, lostAt: LastErrorAt, details: LastDetails };
}

// ---------------------------------------------------------------------------------------------------------- outcomes

function waiting(arrival: Arrival, isAttempt?: true): StoredData {
  const { data, needs } = arrival;
  const queued = { takes: (data.queued?.takes ?? 0) + 1, isAttempt, names: namesIn(needs), ...lostIn(arrival) };
  return { ...withoutQueue(data), queued };
}

function withoutQueue(data: StoredData): StoredData {
  if ((data.queued ?? data.admission) === undefined) return data;
  return { ...withFacts(data, { isQueued: false }), queued: undefined, admission: undefined };
}

/** The run has not used its places, unless a worker has died with it. */
function unused(state: StateOut, wake: ResultOut): Pick<Admitted, "spend" | "free"> {
  return { spend: hasLostWorker(state, wake) ? namesOf(ratesOf(state)) : [], free: namesOf(placesOf(state)) };
}

function begin(arrival: Arrival, wake: ResultOut): Admitted {
  const { state, data } = arrival;
  if (!isTake(wake) && data.queued === undefined) return admitted(arrival);
  const { lost = 0, lostAt, details } = lostIn(arrival);
  // The journal does not get the result of a take.
  const { Select, At, Index } = wake;
  const plain: ResultOut = { Select, Case: 0, Op: caseOps.default, Ok: true, At, Index };
  const seen: StateOut = {
    ...state,
    Results: state.Results.map((one) => (one === wake ? plain : one)),
    Attempt: lost + 1,
    ...(lostAt !== undefined && { LastErrorAt: lostAt }),
    ...(details !== undefined && { LastDetails: details }),
  };
  return admitted({ ...arrival, state: seen });
}

/** The run has lost its places, and waits for them again. It starts without them, and its interruption fires once more. */
function leaveQueue(arrival: Arrival): LimitsCommit {
  const again = arrival.state.Selects.flatMap(({ ID, Cases }) => (ID === cancelSelect ? { ID, Cases } : []));
  return { kind: "putBack", patch: { Replace: [startSelect], Add: [startNow, ...again] }, data: waiting(arrival) };
}

/** The run is interrupted before it has started, so its code does not get the start. */
function leave(arrival: Arrival, wake: ResultOut): Admitted {
  const { state } = arrival;
  const Results = state.Results.filter((one) => one !== wake);
  const Selects = state.Selects.filter(({ ID }) => ID !== wake.Select);
  return { ...admitted({ ...arrival, state: { ...state, Results, Selects } }), ...unused(state, wake) };
}

function admitted({ state, data }: Arrival): Admitted {
  return { kind: "admitted", state, data: withoutQueue(data), spend: namesOf(ratesOf(state)), free: [] };
}
