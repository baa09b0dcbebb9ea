/**
 * Turns entries of a journal into records of a timeline.
 *
 * An entry may have no notes, so every time is optional. Each function takes names without a
 * namespace, as the journal has them, and returns them with their namespace.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { notTakenText } from "../format/ask.ts";
import { errorOf, isOperation, type WaitEntry, readEntry, readAs } from "../format/format.ts";
import { readStepNotes, owedBy } from "../stored.ts";
import { itemsOut } from "../format/maps.ts";
import { replyKeyIn } from "../format/ask.ts";
import { resultOwner, cancelSelect } from "../../protocol/frozen/names.ts";
import {
  hiddenSignalsOf,
  inboxName,
  isReceiptChannel,
  isReplyOf,
  isInboxOf,
  requestNameIn,
  typeOf,
} from "../../protocol/names.ts";
import { labelOfCase, parseLabel, verbOf, type CaseShape } from "../format/operation.ts";
import { storedSignalOf, marks, readRetakeSelect } from "../format/run.ts";
import { withTry } from "../format/attempts.ts";
import { shortError } from "../format/values/shorten.ts";
import { summarize } from "../format/values/step-summary.ts";
import type { StoredSignal, Notes, PastEntry, Stored, Try, WrittenError } from "../format/run.ts";
import type { AttemptOut, RecordCaseOut, RecordOut } from "../../protocol/http/runs.ts";
import { errorOut, type RunView } from "./summary.ts";

/** What a record needs from its run, besides the entry. */
export type RecordContext = Partial<Pick<RunView, "done">> &
  Pick<RunView, "space" | "ownId"> &
  Partial<Pick<RunView, "run">>;

/** A record whose fields may be undefined. */
export type Draft = Pick<RecordOut, "Op" | "Kind" | "Status"> & {
  readonly [K in keyof RecordOut]?: RecordOut[K] | undefined;
};

/**
 * The records of one entry. An entry that only the SDK cares about has none, and a failed loop has several.
 *
 * @param isLeftOut which steps get no record. Default: the hidden ones
 */
export function recordsOf(entry: PastEntry, context: RecordContext, isLeftOut = isHidden): Draft[] {
  const { op: Op, is, t, child, activity } = entry;
  const operation = parseLabel(is);
  const cancellation = Op === cancelSelect && readAs(entry, "wait");
  if (cancellation) {
    const why = cancellation.case > 0 ? { Name: "timeout" } : { Output: cancellation.data ?? undefined };
    return [{ Op, Kind: "cancel", Status: "completed", ...instant(cancellation.firedAt), ...why }];
  }
  if (Op === marks.undo) {
    const owed = context.done && owedBy(context.done);
    return [
      { Op, Kind: "undo", Status: owed ? "failed" : "completed", ...instant(t), Error: owed && errorOut(owed.error) },
    ];
  }
  switch (operation?.kind) {
    case "select":
      return [waitRecord(entry, operation.cases, context)];
    case "step":
      return isLeftOut(entry) ? [] : [stepRecord(entry, operation.name)];
    case "loop": {
      const last = readAs(entry, "loop")?.failedIteration?.journal ?? [];
      const inner = last.flatMap((one) => recordsOf(one, context, isLeftOut));
      return [{ Op, Kind: "loop", ...spanOf(entry), ...endOf(entry) }, ...inner];
    }
    case "map":
      return mapRecords(entry, context);
    case "spawn": {
      const Name = activity === undefined ? operation.name : `${operation.name}.${activity}`;
      return [{ Op, Kind: "spawn", Name, ...instant(t), ...endOf(entry), Child: child && context.space + child }];
    }
    case "close":
      if (entry.answer) return [{ Op, Kind: "answer", ...instant(t), ...replyOut(entry.answer) }];
      return [{ Op, Kind: "close", Name: context.space + operation.chan, ...instant(t), ...endOf(entry) }];
    case "make":
    case "chan":
    case "promise":
    case "go":
    case "scope":
    case undefined:
      return [];
  }
}

/** A map without counts has no record. Its items have records instead. */
function mapRecords({ op: Op, t: StartedAt, items }: PastEntry, { run, done }: RecordContext): Draft[] {
  const note = items ?? run?.maps?.[Op];
  if (note === undefined) return [];
  const isOpen = note.endedAt === undefined && done === undefined;
  const stopped = note.failed > 0 ? "failed" : "cancelled";
  const ended = note.completed === note.total ? "completed" : stopped;
  const Status = isOpen ? "running" : ended;
  const Items = itemsOut(isOpen ? note : { ...note, running: 0 });
  return [{ Op, Kind: "map", Status, StartedAt, EndedAt: note.endedAt, Items }];
}

function replyOut({ name: Name, error }: NonNullable<Notes["answer"]>): Pick<Draft, "Name" | "Status" | "Error"> {
  return error ? { Name, Status: "refused", Error: errorOut(error) } : { Name, Status: "completed" };
}

function isHidden(entry: PastEntry): boolean {
  return readStepNotes(entry).hidden === true;
}

export function instant(at: number | undefined): Pick<Draft, "StartedAt" | "EndedAt"> {
  return { StartedAt: at, EndedAt: at };
}

function spanOf({ t, ms = 0 }: Notes): Pick<Draft, "StartedAt" | "EndedAt"> {
  return { StartedAt: t, EndedAt: t === undefined ? undefined : t + ms };
}

function endOf(entry: PastEntry): Pick<Draft, "Status" | "Output" | "Error"> {
  const read = readEntry(entry);
  switch (read.kind) {
    case "step":
    case "loop":
      return read.error ? failure(read.error) : { Status: "completed", Output: read.result && valueOf(read.result) };
    case "effect":
      return read.refusal ? failure(read.refusal) : { Status: "completed", Output: read.sent };
    case "left":
      return { Status: "cancelled" };
    case "wait":
    case "mark":
      return { Status: "completed" };
  }
}

function failure(error: WrittenError): Pick<Draft, "Status" | "Error"> {
  return {
    Status: error.code === "cancelled" || error.code === "terminated" ? error.code : "failed",
    Error: errorOut(error),
  };
}

function valueOf({ value, none }: Stored): Json | undefined {
  return none ? undefined : value;
}

// --------------------------------------------------------------------------------------------------------------- steps

function stepRecord(entry: PastEntry, Name: string): Draft {
  const end = endOf(entry);
  const { summary, counts } = readStepNotes(entry);
  const error = end.Status === "failed" && errorOf(entry);
  const tries = error ? withTry(entry.tries, { ...entry, error: shortError(error) }) : entry.tries;
  return {
    Op: entry.op,
    Kind: "step",
    Name,
    ...end,
    Output: summary ? summarize(end.Output ?? null, summary) : end.Output,
    Tokens: counts && { Input: counts.inputTokens ?? 0, Output: counts.outputTokens ?? 0 },
    ...spanOf(entry),
    ...attemptsOf({ ...entry, ...(tries && { tries }) }),
  };
}

/** The fields of a step's record that describe its last attempt and its failed attempts. */
export function attemptsOf({ t, w, n, tries = [] }: Notes): Partial<Draft> {
  const Attempts = tries.length > 0 ? tries.map(attemptOut) : undefined;
  return {
    StartedAt: tries[0]?.t ?? t,
    Attempt: n ?? (t === undefined ? undefined : 1),
    AttemptAt: t,
    Attempts,
    Worker: w,
  };
}

function attemptOut({ t, ms, w, n = 1, error }: Try): AttemptOut {
  return present({
    Attempt: n,
    StartedAt: t,
    // The attempt of a worker that died has no end, because nobody knows when it died.
    EndedAt: t === undefined || ms === undefined ? undefined : t + ms,
    Worker: w,
    Error: errorOut(error),
  });
}

// --------------------------------------------------------------------------------------------------------------- waits

/** The record of a wait in which no case has fired yet. Its cases decide its kind. */
export function openWait(Op: string, cases: readonly CaseShape[], context: RecordContext): Draft {
  const Cases = cases.flatMap(({ Op, Chan }): RecordCaseOut | [] => {
    const verb = verbOf(Op);
    if (verb === "take") return [];
    if (verb === "time" || verb === "default") return { Op: verb };
    const [Inbox] = hiddenSignalsOf(String(Chan), context.run?.names ?? []);
    return { Op: verb, Chan: Chan == null ? null : context.space + Chan, ...(Inbox !== undefined && { Inbox }) };
  });
  // `Cases` has no form for a take, so the name lists the cases.
  if (isOperation(readRetakeSelect(Op) ?? Op) && hasTake(cases))
    return { Op, Status: "waiting", Kind: "select", Name: selectName(cases, context) };
  return { Op, Status: "waiting", Cases, ...purposeOf(cases, context) };
}

function hasTake(cases: readonly CaseShape[]): boolean {
  return cases.some(({ Op }) => Op === caseOps.take);
}

/** With one channel among timers, a select is a wait for that channel. */
function purposeOf(cases: readonly CaseShape[], context: RecordContext): Pick<Draft, "Kind" | "Name" | "Child"> {
  const [first, second, third] = cases.filter(({ Chan }) => Chan != null);
  if (first === undefined && cases.some(({ Op }) => Op === caseOps.time)) return { Kind: "sleep" };
  const receiver = first?.Op === caseOps.recv ? resultOwner(first.Chan) : undefined;
  const request = second?.Op === caseOps.send ? requestNameIn(second.Chan, context.run?.names) : undefined;
  if (receiver !== undefined && request !== undefined)
    return { Kind: "request", Name: request, Child: context.space + receiver };
  const asked = resultOwner(second?.Chan);
  if (asked !== undefined && isReplyOf(asked, String(first?.Chan)))
    return { Kind: "answer", Child: context.space + asked };
  if (
    receiver !== undefined &&
    second?.Op === caseOps.send &&
    third === undefined &&
    isInboxOf(receiver, String(second.Chan))
  )
    return {
      Kind: "message",
      Name: inboxName(receiver, String(second.Chan), context.run?.names),
      Child: context.space + receiver,
    };
  return (first && !second && channelPurpose(first, context)) || { Kind: "select", Name: selectName(cases, context) };
}

/** `inbox approve | result ship/17 | recv jobs | time` */
function selectName(cases: readonly CaseShape[], context: RecordContext): string {
  const nameOf = (one: CaseShape) => {
    const { Kind, Name } = channelPurpose(one, context) ?? {};
    if (Kind === "message") return `inbox ${Name}`;
    if (Kind === "request") return `request ${Name}`;
    if (isReceiptChannel(one.Chan)) return "receipt";
    return Kind === "call" ? `result ${resultOwner(one.Chan)}` : labelOfCase(one);
  };
  return cases.map(nameOf).join(" | ");
}

function channelPurpose(
  one: CaseShape,
  { space, ownId, run }: RecordContext,
): Pick<Draft, "Kind" | "Name" | "Child"> | undefined {
  if (one.Op !== caseOps.recv) return undefined;
  const request = requestNameIn(one.Chan, run?.names);
  if (request !== undefined) return { Kind: "request", Name: request };
  if (isInboxOf(ownId, String(one.Chan)))
    return { Kind: "message", Name: inboxName(ownId, String(one.Chan), run?.names) };
  const child = resultOwner(one.Chan);
  return child === undefined ? undefined : { Kind: "call", Name: typeOf(child), Child: space + child };
}

/**
 * The name of a signal such as `?ready` looks like a request, and the run may not have noted the name. But unlike a
 * request, its value names no reply channel.
 */
function withSignalOf(wait: WaitEntry | undefined, cases: readonly CaseShape[], context: RecordContext): RecordContext {
  const name = wait && requestNameIn(cases[wait.case]?.Chan);
  if (name === undefined || !context.run || !wait?.data || wait.refusal || replyKeyIn(wait.data)) return context;
  return { ...context, run: { ...context.run, names: [...(context.run.names ?? []), `?${name}`] } };
}

export function waitRecord(entry: PastEntry, cases: readonly CaseShape[], given: RecordContext): Draft {
  const wait = readAs(entry, "wait");
  const context = withSignalOf(wait, cases, given);
  const open = { ...openWait(entry.op, cases, context), ...spanOf(entry), DueAt: entry.due };
  // The run has stopped waiting. A child may continue, so this is not the end of a call.
  if (wait === undefined)
    return {
      ...open,
      ...(open.Kind === "call" && { Kind: "select", Name: selectName(cases, context) }),
      Status: "cancelled",
    };
  const { t, ms } = entry;
  const won = cases[wait.case];
  // The worker and the log have different clocks, and a value may have arrived before the code waited. So the end must
  // not lie before the start.
  const EndedAt = Math.max(wait.firedAt, t ?? wait.firedAt);
  const QueuedMs = t === undefined || ms === undefined ? undefined : Math.max(0, t + ms - EndedAt);
  const fired: Draft = { ...open, Status: "completed", Case: wait.case, EndedAt, QueuedMs };
  if (open.Kind !== "call" && open.Child !== undefined) return { ...fired, ...exchangeWith(open, wait, won) };
  if (won && hasTake(cases) && won.Op !== caseOps.recv) return { ...fired, Name: labelOfCase(won) };
  if (won?.Op !== caseOps.recv)
    return open.Kind === "sleep" ? fired : { ...fired, Kind: "select", Name: selectName(cases, context) };
  const purpose = channelPurpose(won, context);
  const refused = wait.refusal && { Status: "refused" as const, Error: errorOut(wait.refusal) };
  // The journal keeps only a placeholder for the value of a refused signal or request.
  const dropped = refused && (purpose?.Kind === "message" || purpose?.Kind === "request") && { Output: undefined };
  return { ...fired, ...purpose, ...receivedBy(wait, purpose?.Kind), ...refused, ...dropped };
}

/** How a signal or a request to another run has ended, or how the wait for a reply has ended. */
function exchangeWith({ Child = "", Name = "" }: Draft, wait: WaitEntry, won: CaseShape | undefined): Partial<Draft> {
  if (won?.Op === caseOps.send) return {};
  if (won?.Op === caseOps.time) return failure({ message: notTakenText(Child, Name), code: "not_ready" });
  return resultOwner(won?.Chan)
    ? failure({ message: `${Child} has ended`, code: "ended" })
    : receivedBy(wait, "answer");
}

function receivedBy({ data, from, isClosed, error }: WaitEntry, kind: RecordOut["Kind"] | undefined): Partial<Draft> {
  if ((kind === "message" || kind === "request") && !isClosed) return storedSignalOut(storedSignalOf(data));
  if (typeof error?.message === "string") return failure(error);
  const isSettled = isClosed && typeof data === "object" && data !== null && "value" in data;
  return { Output: isSettled ? valueOf(data as unknown as Stored) : data, From: from ?? undefined };
}

export function storedSignalOut({ value, by, from, t }: Partial<StoredSignal>): Partial<Draft> {
  return {
    Output: value,
    From: [by, from].find((name) => typeof name === "string"),
    By: typeof by === "string" ? by : undefined,
    SentAt: typeof t === "number" ? t : undefined,
  };
}
