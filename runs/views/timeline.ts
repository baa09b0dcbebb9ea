/**
 * Puts the timeline of a run together: its start, a page of its journal, what is open now, and its end.
 */
import { plainView } from "../../protocol/forms.ts";
import { caseOps } from "../../protocol/http/case-ops.ts";
import { cancelSelect, namespaceOf, stepTakeEnding } from "../../protocol/frozen/names.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { ChangeOut } from "../../protocol/http/inspection.ts";
import type { Json, ResultOut, SelectOut } from "../../protocol/http/responses.ts";
import { attemptsMade } from "../format/attempts.ts";
import { indexCalls, newCallIndex, withCalls, type CallIndex } from "./calls.ts";
import { errorOf, isOperation, readAs } from "../format/format.ts";
import { isInMap } from "../format/maps.ts";
import { isInboxOf, localName } from "../../protocol/names.ts";
import { labelOfBodies, type CaseShape, stepNameIn } from "../format/operation.ts";
import { attemptsOf, instant, storedSignalOut, openWait, recordsOf, waitRecord, type Draft } from "./records.ts";
import {
  completion,
  storedSignalOf,
  marks,
  readRetakeSelect,
  readRetrySelect,
  retrySelect,
  sinceOf,
  startSelect,
  taskOf,
  taskOp,
} from "../format/run.ts";
import type { Repair } from "../format/repairs/repair.ts";
import { shortened } from "../format/values/shorten.ts";
import type { Begun, Holder, JournalEntry, LeaseDetails, StoredSignal, PastEntry, StoredData } from "../format/run.ts";
import type { ErrorOut, LimitWaitOut, RecordOut, RunProblemOut, TimelineOut } from "../../protocol/http/runs.ts";
import { errorOut, inputOf, isEnd, valuesOf, type RunView } from "./summary.ts";
import { heldSignals, isUnseenValue } from "./unread.ts";
import { storedPast, withPast } from "./past.ts";

export const valueModes = ["cut", "full", "none"] as const;

/** A signal in an inbox. If `cut` is set, the value is only the beginning of a JSON text with that many characters. */
export interface Unread {
  readonly inbox: string;
  readonly signal: Partial<StoredSignal>;
  readonly cut?: number;
}

/** What a page must know of the whole journal. */
export interface JournalIndex {
  readonly calls: CallIndex;
  /** The operations of {@link interruptedOps} that have an entry somewhere in the journal. */
  readonly repeated: ReadonlySet<string>;
}

export interface Page {
  readonly entries: readonly JournalEntry[];
  /** The page has the beginning of the journal. `isLast` says that it has the end. */
  readonly isFirst: boolean;
  readonly isLast: boolean;
  /** Without an index, the other pages count as having nothing that concerns this one. */
  readonly index?: JournalIndex | undefined;
  readonly values: (typeof valueModes)[number];
  readonly holder?: Holder | undefined;
  readonly problem?: RunProblemOut | undefined;
  /** The limit that the run waits for, and the select in which it does. */
  readonly limit?: { readonly select: string; readonly out: LimitWaitOut } | undefined;
  readonly unread?: readonly Unread[];
  /** The changes in which a value has returned from the run to its channel. */
  readonly returns?: readonly ChangeOut[];
  readonly repairs?: readonly Repair[];
  /** The items of a map get records of their own. */
  readonly hasItems?: boolean | undefined;
}

/** A record shows at most this many characters of a value's JSON, and of the message of an error. */
const cutLength = 1024;

export function timelineOf(view: RunView, page: Page): Omit<TimelineOut, "Cursor"> {
  const { state, run } = view;
  const { entries, isFirst, isLast, index, unread = [], returns = [] } = page;
  // Every run that fails gets this mark, even if it has nothing to compensate.
  const isIdleCompensation = (entry: JournalEntry) =>
    entry.op === marks.undo && isEnd(view.status) && isLast && entry === entries.at(-1);
  const recorded = entries.flatMap((entry) => (isIdleCompensation(entry) ? [] : recordsOf(entry, view)));
  const open = isLast ? [...retryOf(view, page), ...repairsOf(view, page), ...openOf(view, page)] : [];
  const current = [...recorded, ...open];
  const listed = isLast ? (state.Unread ?? []) : [];
  // A termination has noted the receive of a listed value as a wait that it has ended.
  const replaced = listed.map(({ Select }) => Select);
  const past = isLast ? pastOf(view, [...current.map(({ Op }) => Op), ...replaced, ...(index?.repeated ?? [])]) : [];
  const calls = index?.calls ?? indexCalls(newCallIndex(), recorded);
  const own = [...joinCalls(past), ...withCalls(current, calls, isLast ? open : openWaits(view))];
  const shown = page.hasItems ? own : own.filter((one) => !isInMap(run?.maps, one.Op) || needsOwnRecord(one, page));
  const isTask = run !== undefined && taskOf(run) !== undefined;
  const drafts = [
    ...(isFirst ? [startOf(view, entries)] : []),
    ...inOrder([...(isTask ? shown.map(unwrapped) : shown), ...returns.map((one) => returnedOf(one, view))]),
    ...listed.map((one, at) => listedOf(one, at, view)),
    ...(isLast ? [...unread.map(unreadOf), ...endOf(view)] : []),
  ];
  const totals = Object.entries((isLast && run?.past?.totals) || {});
  const Totals = totals.map(([is, [Count, Ms, Input, Output = 0]]) => {
    return { Name: stepNameIn(is) ?? is, Count, Ms, ...(Input !== undefined && { Tokens: { Input, Output } }) };
  });
  const Missing = run === undefined ? (["steps"] as const) : entries.some(lacksTime) && (["times"] as const);
  return {
    ID: state.ID,
    Records: drafts.map((draft) => finished(draft, view, page)),
    ...(Totals.length > 0 && { Totals }),
    ...(Missing && { Missing }),
    Version: state.Version,
  };
}

function needsOwnRecord({ Op, Status }: Draft, { problem }: Page): boolean {
  return Status === "failed" || Status === "retrying" || problem?.Op === Op;
}

/**
 * Whether an entry lacks the time that today's workers note. The start of a message to an object does not count,
 * because the client writes it without any time.
 */
function lacksTime(entry: JournalEntry): boolean {
  if (entry.t !== undefined) return false;
  if (entry.op === startSelect) return (readAs(entry, "wait")?.firedAt ?? 0) > 0;
  return readAs(entry, "step")?.result !== undefined;
}

/** The open steps and waits of a run. This needs no page of the journal. */
export function nowOf(view: RunView, more: Pick<Page, "holder" | "problem" | "limit">): RecordOut[] {
  const page = { ...more, entries: view.run?.journal ?? [], values: "cut" as const };
  const spawns = page.entries.flatMap((entry) => (entry.child === undefined ? [] : recordsOf(entry, view)));
  const start = view.state.Selects.some(({ ID }) => ID === startSelect) ? [startOf(view, page.entries)] : [];
  const isOpen = ({ Status }: Draft) => ["running", "retrying", "waiting", "unread"].includes(Status);
  const drafts = [...start, ...joinCalls([...spawns, ...openOf(view, page)])].filter(isOpen);
  return drafts.map((draft) => finished(draft, view, page));
}

/**
 * What a run keeps when it is terminated. Its open waits and running steps move into its data, because the termination
 * removes its selects and its lease.
 */
export function terminatedRun(view: RunView, run: StoredData, nowMs: number): StoredData | undefined {
  if (run.keep === "result") return undefined;
  const since = sinceOf(run);
  const left = view.state.Selects.flatMap((select): PastEntry[] => {
    const t = since.get(select.ID);
    if (t === undefined) return [];
    return [
      {
        op: select.ID,
        is: labelOfBodies(casesOf(select, view)),
        left: true,
        t,
        ms: Math.max(0, Math.floor(nowMs) - t),
      },
    ];
  });
  return {
    ...run,
    begun: [...begunOf(run, view.state.LastDetails).values()],
    past: storedPast(withPast(run.past, left)),
  };
}

// ------------------------------------------------------------------------------------------------------- start and end

function startOf(view: RunView, entries: readonly JournalEntry[]): Draft {
  const { state, run, status } = view;
  const start: Draft = { Op: startSelect, Kind: "start", Status: "completed", Output: run && inputOf(run) };
  const entry = entries.find(({ op }) => op === startSelect);
  const select = state.Selects.find(({ ID }) => ID === startSelect);
  const fired = readAs(entry, "wait");
  if (entry && fired) {
    // The start of a message has no time of its own, and the start of a fork has the times of its original.
    const EndedAt = fired.firedAt || state.CreatedAt;
    const QueuedMs = entry.t === undefined ? undefined : Math.max(0, entry.t + (entry.ms ?? 0) - EndedAt);
    return { ...start, StartedAt: Math.min(state.CreatedAt, EndedAt), EndedAt, QueuedMs };
  }
  if (select === undefined || select.Result || isEnd(status))
    return { ...start, StartedAt: state.CreatedAt, EndedAt: select?.Result?.At ?? state.CreatedAt };
  const { Cases } = openWait(startSelect, casesOf(select, view), view);
  return { ...start, Status: "waiting", StartedAt: state.CreatedAt, DueAt: dueOf(select), Cases };
}

function endOf(view: RunView): Draft[] {
  const { status, state } = view;
  if (status === "pending" || status === "running" || status === "waiting" || status === "paused") return [];
  const { Output, Error } = valuesOf(view);
  return [{ Op: "end", Kind: "end", Status: status, ...instant(state.UpdatedAt), Output, Error }];
}

/** The waits that a failure has interrupted, and that a retry may have asked for again. */
export function interruptedOps({ run }: RunView): string[] {
  return run?.retried ? (run.past?.entries ?? []).flatMap((entry) => (readAs(entry, "left") ? entry.op : [])) : [];
}

/**
 * The records that only `past` still has.
 *
 * @param currentOps the operations to leave out, because they have a later record
 */
function pastOf(view: RunView, currentOps: readonly string[]): Draft[] {
  const latest = new Map(view.run?.past?.entries.map((entry) => [entry.op, entry]));
  for (const op of currentOps) latest.delete(op);
  return [...latest.values()].flatMap((entry) =>
    recordsOf(entry, view).map((one): Draft =>
      readAs(entry, "left") ? one : { ...one, Output: undefined, Past: true },
    ),
  );
}

function repairsOf({ run }: RunView, { repairs = [] }: Page): Draft[] {
  const lastRetry = repairs.findLast(({ what, t }) => what === "retry" && t === run?.retried?.at);
  return repairs.map(({ n, what, t, by, reason, step, version, error }) => ({
    Op: n === lastRetry?.n ? "retry" : `repair.${n}`,
    ...(what === "retry" ? { Kind: "retry" } : { Kind: "repair", Name: what }),
    Status: "completed",
    ...instant(t),
    By: by,
    Reason: reason,
    Step: step,
    CodeVersion: version,
    Error: error && errorOut(error),
  }));
}

/** The record of a fork, or of a retry that the run's log of repairs does not have. */
function retryOf({ run, space }: RunView, { repairs }: Page): Draft[] {
  if (run?.retried === undefined || repairs?.some(({ t }) => t === run.retried?.at)) return [];
  const { at, error, forkOf } = run.retried;
  const why = error ? { Error: errorOut(error) } : forkOf !== undefined && { Name: `fork of ${space}${forkOf}` };
  return [{ Op: "retry", Kind: "retry", Status: "completed", ...instant(at), ...why }];
}

function unreadOf({ inbox, signal: storedSignal, cut }: Unread, at: number): Draft {
  const message = storedSignalOut(storedSignal);
  return {
    Op: `unread.${at + 1}`,
    Kind: "message",
    Name: inbox,
    Status: "unread",
    StartedAt: message.SentAt,
    ...message,
    Cut: cut,
  };
}

function listedOf({ Chan, Data, From, At }: ResultOut, at: number, view: RunView): Draft {
  const record = valueAt(`unread.value.${at + 1}`, String(Chan), view);
  return { ...record, Status: "unread", ...instant(At), From: From ?? undefined, Output: Data };
}

function returnedOf({ Index, Select, Chan, Other, At }: ChangeOut, view: RunView): Draft {
  return { ...valueAt(`returned.${Select}.${Index}`, Chan, view), Status: "returned", ...instant(At), From: Other?.ID };
}

/** The record of a receive at this channel. @param chan undefined if the token may not read it */
function valueAt(op: string, chan: string | undefined, view: RunView): Draft {
  if (chan === undefined) return { Op: op, Kind: "select", Status: "waiting" };
  return { ...openWait(op, [{ Op: caseOps.recv, Chan: localName(chan, view.space) }], view), Case: 0 };
}

// ------------------------------------------------------------------------------------------------------ what is open

function openOf(view: RunView, page: Pick<Page, "entries" | "holder" | "problem">): Draft[] {
  const { entries, holder } = page;
  const { run, state, status } = view;
  const loops = Object.entries(run?.loops ?? {}).map(([Op, { n, t }]): Draft => {
    return { Op, Kind: "loop", Status: "running", StartedAt: t, Iteration: n };
  });
  const open = [...loops, ...(run ? stepsOf(view, run, holder) : []), ...waitsOf(view, entries)];
  if (!isEnd(status)) return [...open, ...cancellationOf(view, page)];
  const Status = status === "terminated" ? status : "cancelled";
  return open.map((one) =>
    one.Status === "completed" || one.Status === "unread"
      ? one
      : { ...one, Status, EndedAt: state.UpdatedAt, DueAt: undefined },
  );
}

/** A cancellation or a timeout that waits for a worker. A worker that lacks the version holds the run for a moment. */
function cancellationOf({ state, codec }: RunView, { entries, problem }: Pick<Page, "entries" | "problem">): Draft[] {
  const fired = state.Selects.find(({ ID }) => ID === cancelSelect)?.Result;
  const hasWorker = state.Status === "running" && problem?.Code !== "no_version";
  if (fired === undefined || hasWorker || entries.some(({ op }) => op === cancelSelect)) return [];
  const why = fired.Case > 0 ? { Name: "timeout" } : { Output: codec ? undefined : (fired.Data ?? undefined) };
  return [{ Op: cancelSelect, Kind: "cancel", Status: "unread", ...instant(fired.At), ...why }];
}

function stepsOf({ state }: RunView, run: StoredData, holder: Holder | undefined): Draft[] {
  const details = (holder?.details ?? {}) as LeaseDetails;
  const begun = begunOf(run, details);
  // The error of a step that runs at most once is stored before it begins.
  const isAnnounced = (entry: JournalEntry) => begun.has(entry.op) && errorOf(entry)?.code === "worker_died";
  const ended = (run.ended ?? []).filter((entry) => !isAnnounced(entry));
  const ops = new Set([...Object.keys(run.retries ?? {}), ...begun.keys()]);
  for (const { op } of ended) ops.delete(op);
  const takes = state.Selects.filter(({ Result }) => Result === undefined);
  const atLimits = new Set(takes.map(({ ID }) => stepOfTake(ID)));
  const steps = [...ops].map((Op): Draft => {
    const retry = run.retries?.[Op];
    const attempt = begun.get(Op);
    const step = { Op, Kind: "step" as const, Name: stepNameIn((attempt ?? retry)?.is ?? "") };
    const tries = retry && (retry.tries ?? [{ n: attemptsMade(retry), error: retry.error }]);
    const attempts = attemptsOf({ ...(attempt ?? tries?.at(-1)), ...(tries && { tries }) });
    if (attempt && !atLimits.has(Op) && (holder || state.Status === "running"))
      return { ...step, Status: "running", ...attempts, Output: details[Op] };
    if (retry === undefined) return { ...step, Status: "waiting", ...attempts };
    const timer = state.Selects.find(({ ID }) => ID === retrySelect(Op, retry.attempts));
    // No timer brings the next attempt of a step that was lost in a pause: it waits for the resume.
    const Status = state.Status === "paused" && timer === undefined ? "waiting" : "retrying";
    const DueAt = timer ? dueOf(timer) : retry.dueAt;
    return { ...step, Status, ...attempts, Error: errorOut(retry.error), DueAt };
  });
  return [...ended.flatMap((entry) => recordsOf(entry, { space: "", ownId: "" })), ...steps];
}

/** The step that waits for its limits in this select. Its record stands for the select too. */
function stepOfTake(select: string): string | undefined {
  return select.endsWith(stepTakeEnding) ? readRetakeSelect(select) : undefined;
}

function begunOf(run: StoredData, details: Json | undefined): ReadonlyMap<string, Begun> {
  const { begun } = (details ?? {}) as LeaseDetails;
  const later = begun instanceof Array ? begun.filter(({ turn }) => turn === run.turn) : [];
  const leftOpen = (run.aborted ?? []).filter(({ after }) => after === completion);
  return new Map([...(run.begun ?? []), ...later, ...leftOpen].map((one) => [one.op, one]));
}

export function openWaits(view: RunView): Draft[] {
  return waitsOf(view, []);
}

/** The open waits. They include the waits that have fired, if no worker has recorded that yet. */
function waitsOf(view: RunView, entries: readonly JournalEntry[]): Draft[] {
  const { state, run, ownId } = view;
  const since = sinceOf(run ?? {});
  const recorded = new Set(entries.map(({ op }) => op));
  const waits = state.Selects.flatMap((select): Draft[] => {
    const { ID, Result } = select;
    if (!isOperation(readRetakeSelect(ID) ?? ID) || readRetrySelect(ID) || recorded.has(ID)) return [];
    if (stepOfTake(ID) !== undefined) return [];
    const cases = casesOf(select, view);
    const times = { StartedAt: since.get(ID), DueAt: dueOf(select) };
    if (Result === undefined) return [{ ...openWait(ID, cases, view), ...times }];
    // A checkpoint leaves the delivered selects in the state, although the code has got their results.
    if (state.Status === "running" && !since.has(ID)) return [];
    const { At: at, Case, Data, Closed, From } = Result;
    const entry = {
      op: ID,
      is: labelOfBodies(cases),
      at,
      case: Case,
      ...present({ closed: Closed || undefined, from: From }),
    };
    const fired = waitRecord(Data === undefined ? entry : { ...entry, data: Data }, cases, view);
    const isMessage = (fired.Kind === "message" || fired.Kind === "request") && !fired.Child;
    const isUnread = isMessage || isUnseenValue(Result);
    return [{ ...fired, ...times, ...(isUnread && { Status: "unread" }) }];
  });
  const held = isEnd(view.status)
    ? heldSignals(ownId, run, view.done)
    : [...(run?.unfinished ?? []), ...(run?.received ?? [])];
  const received = held.flatMap(({ Op, Chan, Data, Select }): Draft[] => {
    if (Op !== caseOps.recv || !isInboxOf(ownId, String(Chan))) return [];
    const message = openWait(`unread.${Select}`, [{ Op, Chan }], view);
    return [{ ...message, Status: "unread", ...storedSignalOut(storedSignalOf(Data)) }];
  });
  return [...waits, ...received];
}

/** The cases of a select as a journal names them. */
export function casesOf({ Cases }: SelectOut, { space }: Pick<RunView, "space">): CaseShape[] {
  const local = (name: string) => localName(name, space);
  return Cases.map(({ Op, Chan, Needs }) => {
    if (Needs) return { Op, Needs: Needs.map(({ Limit }) => ({ Limit: local(Limit) })) };
    if (Op !== caseOps.recv && Op !== caseOps.send) return { Op };
    return { Op, Chan: typeof Chan === "string" ? local(Chan) : Chan };
  });
}

function dueOf({ Cases }: SelectOut): number | undefined {
  const times = Cases.flatMap(({ Op, At }) => (Op === caseOps.time && At !== undefined ? At : []));
  return times.length > 0 ? Math.min(...times) : undefined;
}

// ---------------------------------------------------------------------------------------------------------- finishing

/** Shows the bare result of a task. Its step returns `{ value }`, or `{ pending }` if somebody else completes it. */
function unwrapped(draft: Draft): Draft {
  const isWrapped = draft.Op === taskOp && draft.Status === "completed";
  return isWrapped ? { ...draft, Output: (draft.Output as { readonly value?: Json } | null)?.value } : draft;
}

/** Joins starts and waits among records that need nothing from other pages. */
function joinCalls(drafts: readonly Draft[]): Draft[] {
  return withCalls(drafts, indexCalls(newCallIndex(), drafts));
}

/**
 * Sorts records by their starts, because the journal orders them by their ends. A record without a start stays after
 * the record before it.
 */
function inOrder(drafts: readonly Draft[]): Draft[] {
  let last = 0;
  const timed = drafts.map((draft) => {
    last = draft.StartedAt ?? Math.max(last, draft.EndedAt ?? 0);
    return { draft, at: last };
  });
  const rank = ({ Kind }: Draft) => (Kind === "retry" || Kind === "repair" ? 0 : 1);
  timed.sort((one, other) => one.at - other.at || rank(one.draft) - rank(other.draft));
  const ordered = timed.map(({ draft }) => draft);
  // A loop stands above its iterations, even if they began in the same millisecond.
  for (const loop of ordered.filter(({ Kind }) => Kind === "loop")) {
    const first = ordered.findIndex(({ Op }) => Op.startsWith(`${loop.Op}@`));
    const at = ordered.indexOf(loop);
    if (first >= 0 && first < at) ordered.splice(first, 0, ...ordered.splice(at, 1));
  }
  return ordered;
}

function finished(draft: Draft, { space }: RunView, page: Pick<Page, "values" | "problem" | "limit">): RecordOut {
  const { values, problem, limit } = page;
  const { Op, Kind, Name, Status, From, Output, Error, ...others } = draft;
  // A call has the operation of its start, and its wait is the next one.
  const isMarked =
    problem?.Op === Op || (Kind === "call" && problem?.Op === Op.replace(/\d+$/, (n) => `${Number(n) + 1}`));
  const record = {
    Op,
    Kind,
    Name,
    Status,
    ...others,
    // A sender with a slash is a run, and needs its namespace. The name of a token has neither.
    From: From?.includes("/") && namespaceOf(From) === "" ? space + From : From,
    ...shownValue(Output, values),
    Error: Error && (values === "full" ? Error : cutError(Error)),
    Problem: isMarked ? problem?.Code : undefined,
    Limit: limit && Op === opAt(limit.select) ? limit.out : undefined,
  };
  return Object.fromEntries(Object.entries(record).filter(([, value]) => value !== undefined)) as unknown as RecordOut;
}

function opAt(select: string): string {
  return readRetrySelect(select)?.op ?? stepOfTake(select) ?? select;
}

function shownValue(Output: Json | undefined, values: Page["values"]): Pick<Draft, "Output" | "Cut"> {
  if (values === "none") return { Cut: undefined };
  if (values === "full") return { Output };
  const text = JSON.stringify(plainView(Output ?? null));
  return text.length <= cutLength ? { Output } : { Output: shortened(text, cutLength), Cut: text.length };
}

/** Shortens an error. Its trace stays whole, because a trace was already cut when it was stored. */
function cutError({ Message, Code, Details, Cause, ...trace }: ErrorOut): ErrorOut {
  const hasShortDetails = Details !== undefined && JSON.stringify(Details).length <= cutLength;
  return present({
    Message: shortened(Message, cutLength),
    Code,
    Details: hasShortDetails ? Details : undefined,
    Cause: Cause && cutError(Cause),
    ...trace,
  });
}
