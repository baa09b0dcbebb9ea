/**
 * The changes of a process that the worker stores when it puts the state back.
 */
import type { SelectBody } from "../../protocol/requests.js";
import { SlctError } from "../values/errors.js";
import { layouts, marks, type DoneData, type JournalEntry, type RunningData } from "../../protocol/run.js";
import { storedHeaders } from "../values/start.js";
import { storedData } from "../values/stored.js";
import { checkCalls, type Circle } from "./circles.js";
import { isPlumbing, type AnyProcess } from "./definition.js";
import type { JournalChange } from "./journal.js";
import type { Operations } from "./operations.js";
import type { Outgoing } from "./outbox.js";
import type { Program } from "./program.js";
import type { Effect, Records } from "./records.js";
import type { Vars } from "./settings.js";

export interface Commit extends Pick<Outgoing, "published"> {
  readonly data: RunningData | DoneData;
  /** For the journal of the state, if the process uses it: then `data.journal` is not part of `Data`. */
  readonly journal?: JournalChange;
  /** Stored as `ended` until their results are: the steps that run at most once, and may begin after this commit. */
  readonly begun: readonly JournalEntry[];
  /** Only set if they have changed. */
  readonly vars?: Vars;
  readonly add: readonly SelectBody[];
  readonly cancel: readonly string[];
  /** IDs of called processes to cancel, because their caller or its iteration has ended. */
  readonly bound: readonly string[];
  /** Channels that iterations have left behind. */
  readonly disown: readonly string[];
  readonly effects: readonly Effect[];
  /** A call that would wait for ever. The code must run again, with its refusal. */
  readonly circle?: Circle;
  /** See {@link ProcessDefinition.mustEnd}. */
  readonly mustEnd: boolean;
}

export interface Parts {
  /** As stored last. */
  readonly data: RunningData;
  readonly vars: Vars;
  readonly process: AnyProcess;
  readonly outgoing: Outgoing;
  readonly begun: Commit["begun"];
  readonly turns: number;
  readonly records: Records;
  readonly operations: Operations;
  readonly program: Program;
}

export function composeCommit(parts: Parts): Commit {
  const { vars, process, turns, records, operations, program } = parts;
  const journal = records.journal.change;
  const selects = operations.newSelects();
  const checked = checkCalls([...records.effects.values()], selects);
  const text = textOf(program.vars);
  const common = {
    mustEnd: process.mustEnd === true || (process.eager === true && turns > 0),
    ...("refused" in checked ? { effects: [], circle: checked } : { effects: checked }),
    begun: parts.begun,
    published: parts.outgoing.published,
    disown: [...records.disowned],
    ...(text !== JSON.stringify(vars) && { vars: JSON.parse(text) as Vars }),
  };
  if (program.outcome !== undefined) {
    const run = program.hasFailed ? failedRun(parts) : undefined;
    const cancel = [...records.cancels, ...records.registered.keys()];
    return {
      ...common,
      data: {
        slct: layouts.whole,
        ...headOf(parts),
        result: program.outcome,
        ...(program.hasFailed && { failed: true }),
        ...(run && { run }),
      },
      ...(journal && { journal: run ? journal : { keep: 0, add: [] } }),
      add: [],
      cancel,
      bound: [...records.bound, ...program.bound.keys()],
    };
  }
  const retries = [...records.timers].map(([ID, one]): SelectBody => ({ ID, Cases: [one] }));
  return {
    data: runningData(parts),
    ...common,
    ...(journal && { journal }),
    add: [...retries, ...selects],
    cancel: [...records.cancels],
    bound: [...records.bound],
  };
}

function headOf({ process: { name, version }, data: { request } }: Parts) {
  return { process: name, version, ...(request !== undefined && { request }) };
}

function runningData(parts: Parts): RunningData {
  const { records, program, outgoing } = parts;
  const { seed, task, callers, input, none, dates, timeoutMs, retried } = parts.data;
  const isExtended = (timeoutMs ?? retried) !== undefined || records.journal.entries.some((entry) => "keyed" in entry);
  return {
    slct: records.journal.isApart ? layouts.apart : isExtended ? layouts.extended : layouts.whole,
    ...headOf(parts),
    seed,
    ...(task && { task }),
    ...(callers && { callers }),
    input,
    ...(none && { none }),
    ...(dates && { dates }),
    ...(program.values.keepsDates && { keepsDates: true }),
    ...(program.values.hasRefused && { refusedValue: true }),
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(retried && { retried }),
    ...(outgoing.streams && { streams: outgoing.streams, lastAttempt: outgoing.lastAttempt ?? 0 }),
    ...storedHeaders(program.headers),
    turn: parts.turns + 1,
    ...records.snapshot(),
  };
}

/** What a retry needs. An object and its messages cannot be retried. */
function failedRun(parts: Parts): DoneData["run"] {
  const { process, program, records, data } = parts;
  if (!program.keepsRun || (isPlumbing(process) && !process.task)) return undefined;
  const isUndone = program.undos.length > 0 && records.journal.entries.at(-1)?.op !== marks.undo;
  return { ...storedData(runningData(parts)), ...(data.raw && { raw: data.raw }), ...(isUndone && { undone: true }) };
}

/** @throws SlctError `not_durable` */
function textOf(vars: Vars): string {
  try {
    return JSON.stringify(vars);
  } catch (cause) {
    throw new SlctError("not_durable", `p.vars is no JSON: ${(cause as Error).message}`, { cause });
  }
}
