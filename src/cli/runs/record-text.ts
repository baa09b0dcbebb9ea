/**
 * One record of a timeline in words: its cells, its notes, and the lines below it.
 */
import { senderText } from "../../../runs/views/senders.ts";
import { tokensText } from "../../../runs/views/timeline-tokens.ts";
import { itemsText } from "../../../runs/format/maps.ts";
import { resultOwner } from "../../../protocol/frozen/names.ts";
import { inboxPrefix, isInboxOf, isReceiptChannel, requestNameIn } from "../../../protocol/names.ts";
import { kindText, repairText } from "../../../runs/format/repairs/repair.ts";
import type { AttemptOut, ErrorOut, RecordCaseOut, RecordOut } from "../../../protocol/http/runs.ts";
import { titleOf, traceLines } from "../../../runs/format/values/trace.ts";
import { readableJson } from "../../../runs/views/value-text.ts";
import { valueText } from "../output/json.ts";
import { ageText, cut, spanText, timeText, visible } from "../output/text.ts";
import { isOpen } from "./tree.ts";

export interface RecordText {
  readonly cells: readonly [op: string, kind: string, name: string, status: string, time: string];
  /** Short remarks, the most important first. */
  readonly notes: readonly string[];
  /** The value that the code got, as JSON. */
  readonly value: string | undefined;
  /** Errors and marks. */
  readonly lines: readonly string[];
}

export interface Setting {
  /** The run that the record belongs to. */
  readonly id: string;
  readonly nowMs: number;
  /** How long the record's child has waited for workers, and why it does not continue. */
  readonly child?: { readonly queuedMs: number; readonly problem: string | undefined } | undefined;
}

/** A shorter wait for a worker is the normal delay of a delivery. */
const queuedMsMin = 100;

/** A longer name gets a line of its own. */
const nameColumnsMax = 28;

const marks = {
  code_changed: "^ the code has changed here",
  bug: "^ the bug is here",
  too_large: "^ this is too large",
} as const;

export function recordText(record: RecordOut, setting: Setting): RecordText {
  const { Op, Kind, Output, Cut, Problem, Limit } = record;
  const notes = [
    ...notesOf(record, setting),
    ...raceNotes(record, setting),
    queueNote(record.QueuedMs, Kind === "start" ? "" : "then "),
  ];
  const mark = Problem !== undefined && Problem in marks ? [marks[Problem as keyof typeof marks]] : [];
  const name = nameOf(record, setting);
  const short = shortName(record, name);
  const json = Cut === undefined || typeof Output !== "string" ? valueText(Output) : readableJson(Output, Cut);
  return {
    cells: [/^\d/.test(Op) ? Op : "", kindText(record), short ?? name, statusOf(record), durationOf(record, setting)],
    notes: notes.filter((note) => note !== undefined && note !== false),
    value: Output === undefined ? undefined : json,
    lines: [
      ...(short === undefined ? [] : [name]),
      ...mark,
      ...(Kind === "repair" || Kind === "retry" ? [repairText(record)] : []),
      ...errorLines(record),
      ...(Limit ? [Limit.Message] : []),
      ...(setting.child?.problem ? [setting.child.problem] : []),
    ],
  };
}

export function errorText(error: ErrorOut): string {
  const { Message, Code, Class, Cause } = error;
  const own = Code === undefined || Code === Message || Code === Class ? titleOf(error) : `${titleOf(error)} (${Code})`;
  return Cause === undefined || own.includes(Cause.Message) ? own : `${own}, caused by: ${errorText(Cause)}`;
}

/**
 * Gives the text of an error and its stack frames. If there are frames, they name its causes, and the text leaves these
 * out.
 */
function withFrames(error: ErrorOut, before = ""): string[] {
  const { Cause, ...own } = error;
  const lines = frameLines(error);
  return [before + errorText(Cause && lines.length > 0 ? own : error), ...lines];
}

/** The frames of an error and of its causes, for the lines below its text. */
export function frameLines(error: ErrorOut | undefined): string[] {
  return error === undefined ? [] : traceLines(error).map((line) => `  ${line}`);
}

function nameOf({ Kind, Name = "", Cases = [], Case }: RecordOut, { id }: Setting): string {
  if (Kind !== "select" || Cases.length === 0) return Name;
  const shown = Case === undefined ? Cases : Cases.slice(Case, Case + 1);
  return shown.map((one) => caseText(one, id)).join(" | ");
}

/** Undefined if the name fits into its column. */
function shortName({ Kind, Cases = [], Case }: RecordOut, name: string): string | undefined {
  const short = cut(name, nameColumnsMax);
  if (short === visible(name)) return undefined;
  return Kind === "select" && Case === undefined && Cases.length > 1 ? `${Cases.length} cases` : short;
}

function caseText({ Op, Chan, Inbox }: RecordCaseOut, id: string): string {
  if (Op === "time" || Op === "default") return Op === "time" ? "timer" : Op;
  if (Op === "recv" && requestNameIn(Chan, [Inbox])) return `request ${requestNameIn(Chan)}`;
  if (Op === "recv" && Chan && isInboxOf(id, Chan)) return `signal ${Inbox ?? Chan.slice(inboxPrefix(id).length)}`;
  if (isReceiptChannel(Chan)) return "receipt";
  const awaited = Op === "recv" ? resultOwner(Chan) : undefined;
  return awaited === undefined ? `${Op} ${Chan ?? "nil"}` : `result of ${awaited}`;
}

function statusOf({ Kind, Status, Child, Cases = [] }: RecordOut): string {
  if (Status !== "completed") return Status;
  switch (Kind) {
    case "answer":
      return Child === undefined ? "sent" : "received";
    case "message":
    case "request":
      return Child === undefined ? "received" : "sent";
    case "cancel":
    case "undo":
    case "retry":
    case "repair":
      return "";
    case "select":
      return Cases.length > 1 ? "won" : "done";
    case "start":
    case "step":
    case "sleep":
    case "call":
    case "spawn":
    case "map":
    case "loop":
    case "close":
    case "end":
      return "done";
  }
}

/** Whether the record marks a moment, and so has no duration. */
function isInstant({ Kind, Status, StartedAt, EndedAt }: RecordOut): boolean {
  if (Status === "returned") return true;
  switch (Kind) {
    case "spawn":
    case "close":
    case "cancel":
    case "undo":
    case "retry":
    case "repair":
      return true;
    case "start":
      return StartedAt === EndedAt;
    case "step":
    case "sleep":
    case "select":
    case "call":
    case "message":
    case "request":
    case "answer":
    case "map":
    case "loop":
    case "end":
      return false;
  }
}

function durationOf(record: RecordOut, { nowMs }: Setting): string {
  const { StartedAt, EndedAt } = record;
  const endMs = EndedAt ?? (isOpen(record) ? nowMs : undefined);
  if (isInstant(record) || StartedAt === undefined || endMs === undefined) return "";
  // Whole seconds, so that a watched run is printed once a second at most.
  return EndedAt === undefined ? ageText(endMs - StartedAt) : spanText(endMs - StartedAt);
}

type Note = string | false | undefined;

function notesOf(record: RecordOut, { nowMs, child }: Setting): Note[] {
  const { Kind, Status, Attempt = 1, DueAt, Child, Iteration, StartedAt, Tokens } = record;
  const due = DueAt !== undefined && (DueAt > nowMs ? `in ${ageText(DueAt - nowMs)}` : "now");
  switch (Kind) {
    case "step":
      if (Status === "retrying") return [due && `next attempt ${due}`];
      return [
        Tokens && `tokens: ${tokensText(Tokens)}`,
        Attempt > 1 ? `attempt ${Attempt}${onWorker(record)}` : workerOf(record),
      ];
    case "start":
    case "sleep":
      return [Status === "waiting" && DueAt !== undefined && `until ${timeText(DueAt)}`];
    case "answer":
      return [Child && `from ${Child}`];
    case "message":
    case "request":
    case "select":
      return [Child && `to ${Child}`, senderText(record), Status === "waiting" && due && `timer ${due}`];
    case "call":
    case "spawn":
      return [Child, queueNote(child?.queuedMs), Status === "waiting" && due && `timer ${due}`];
    case "map":
      return [record.Items && itemsText(record.Items)];
    case "loop":
      return [Iteration !== undefined && `iteration ${Iteration}`];
    case "cancel":
    case "undo":
    case "retry":
    case "repair":
      return [StartedAt !== undefined && `at ${timeText(StartedAt)}`];
    case "close":
    case "end":
      return [];
  }
}

/** What the case that fired has won against. */
function raceNotes({ Kind, Cases = [], Case, Child, DueAt, EndedAt }: RecordOut, { id }: Setting): Note[] {
  if (Case === undefined || (Kind !== "call" && Child !== undefined)) return [];
  const rest = Cases[Case]?.Op !== "time" && DueAt !== undefined && EndedAt !== undefined && DueAt - EndedAt;
  const lost = Cases.filter(({ Op, Chan }, at) => at !== Case && Chan !== null && (Op !== "time" || rest === false));
  return [
    lost.length > 0 && `lost: ${lost.map((one) => caseText(one, id)).join(", ")}`,
    rest !== false && `the timer had ${spanText(rest)} left`,
  ];
}

function queueNote(ms: number | undefined, before = ""): Note {
  return ms !== undefined && ms >= queuedMsMin && `${before}${spanText(ms)} in the queue`;
}

function errorLines({ Kind, Status, Error, Attempts = [], Attempt }: RecordOut): string[] {
  if (Error !== undefined && Attempt === 1 && Status === "failed") return withFrames(Error);
  // The record has the whole error of its last attempt, and the list only its beginning.
  const isLast = (one: AttemptOut) => Error !== undefined && one.Attempt === Attempt;
  const lines = Attempts.flatMap((one, at) => {
    const before = Attempts[at - 1]?.Attempt ?? one.Attempt - 1;
    const gap = one.Attempt - before - 1;
    const own = withFrames(isLast(one) && Error ? Error : one.Error, attemptText(one));
    if (gap < 1) return own;
    return [
      gap === 1 ? `attempt ${before + 1} is not kept` : `attempts ${before + 1} to ${before + gap} are not kept`,
      ...own,
    ];
  });
  if (Error === undefined || Attempts.some(isLast)) return lines;
  return [...lines, ...withFrames(Error, Kind === "retry" || Kind === "repair" ? "it had failed: " : "")];
}

function attemptText(attempt: AttemptOut): string {
  const { Attempt, StartedAt, EndedAt } = attempt;
  const after = StartedAt === undefined || EndedAt === undefined ? "" : ` after ${spanText(EndedAt - StartedAt)}`;
  return `attempt ${Attempt} failed${after}${onWorker(attempt)}: `;
}

/** The name of the worker, without the random part that the worker has added to it. */
function workerOf({ Worker }: Pick<RecordOut, "Worker">): string | undefined {
  return Worker?.replace(/#[0-9a-f]{8}$/, "");
}

function onWorker(one: Pick<RecordOut, "Worker">): string {
  return one.Worker === undefined ? "" : ` on ${workerOf(one)}`;
}
