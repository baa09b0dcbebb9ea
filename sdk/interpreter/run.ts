/**
 * The state of the interpreter: one run, as it is stored and as far as its code has got since then.
 *
 * Only the files of this folder change it. The code itself changes `vars` and `headers`.
 */
import type { Json, ResultOut, SelectOut } from "../../protocol/answers.js";
import type { Operation } from "../../protocol/operation.js";
import type { CaseBody, CloseItem, MakeBody, SelectBody } from "../../protocol/requests.js";
import { layouts, sinceOf, type Completion, type JournalEntry, type LoopFrame } from "../../protocol/run.js";
import type { Past, ProcessHeaders, RunningData, StepRetry, WrittenError } from "../../protocol/run.js";
import type { Duration } from "../values/duration.js";
import { codeOf, type SlctError } from "../values/errors.js";
import type { Spawn } from "../values/start.js";
import { Cancellation, type Thread } from "./cancellation.js";
import { Journal } from "./journal.js";
import { newScope, type Scope } from "./scope.js";
import type { Spill } from "./spill.js";
import { Takeover, type Left } from "./takeover.js";

/**
 * ```
 * new → running → stopping → undoing → ended        each of them → ended, broken
 * ```
 * `causes` are the operations whose errors the code has thrown.
 */
export type Phase =
  | { readonly is: "new" | "running" }
  /** The code has thrown. Its threads stop, and then it undoes. In `undoingBeside` they go on: see earlier.ts. */
  | { readonly is: "stopping" | "undoing" | "undoingBeside"; readonly causes: readonly string[] }
  | { readonly is: "ended"; readonly outcome: Completion; readonly causes: readonly string[] | undefined }
  /** Every further run of this code would meet the error. Nothing may be stored. */
  | { readonly is: "broken"; readonly error: SlctError; readonly outcome: Completion | undefined };

export interface Run {
  readonly origin: Origin;
  phase: Phase;
  /** The code gets what its journal has. */
  isReplay: boolean;
  /** What has arrived and is not dealt with, in order. */
  readonly agenda: Task[];
  /** Selects with a result that the code is about to get. */
  arrived: ReadonlySet<string>;
  /** Time of the last result that the code has got. */
  nowMs: number;

  readonly main: Scope;
  /** Operations that have no answer yet. */
  readonly open: Map<string, Open>;
  /** Operations of threads that have stopped. Only the journal of a worker that let them go on has their answers. */
  readonly stopped: Map<string, Open>;
  /** IDs of called processes that are cancelled when their caller or its iteration ends, with the operation of the call. */
  readonly bound: Map<string, string>;
  /** Promises and called processes of loops that run, with their channels, by operation. */
  readonly used: Map<string, { readonly id: string; readonly chans: readonly string[] }>;
  /** For the mark `undo`: see `wentOn` of {@link JournalEntry}. */
  readonly wentOn: string[];
  /** What its end keeps. `timeline`: it cannot be retried, because it undoes its work in its own way. */
  keeps: "all" | "timeline" | "nothing";
  /** The code has something to undo. */
  hasDeferred: boolean;
  /** See {@link RunningData.refusedValue}. */
  hasRefusedValue: boolean;
  /** Only while a retry is completed: see gaps.ts. */
  readonly probe: Probe | undefined;

  /** That of `origin`, with the input as its schema has accepted it. */
  data: RunningData;
  readonly vars: Record<string, Json>;
  readonly headers: ProcessHeaders;
  readonly journal: Journal;
  /** Running loops, by operation. */
  readonly loops: Map<string, LoopFrame>;
  /** Failed steps that will be tried again, by operation. */
  readonly retries: Map<string, StepRetry>;
  /** Results of steps that the code has not got yet, by operation. */
  readonly ended: Map<string, JournalEntry>;
  /** Labels of the open selects that the service has, by ID. */
  readonly registered: Map<string, string>;
  /** Results for the code of an earlier version, and for threads that have stopped. */
  readonly takeover: Takeover;

  // ---- only for the timeline: notes.ts
  /** The clock of the worker when the code last got something. */
  clockMs: number;
  /** When the code reached its open selects, by operation. */
  readonly since: Map<string, number>;
  past: Past | undefined;
  names: readonly string[] | undefined;

  /** How often the run was put back. Shows whether it is as new as a stored state. */
  turns: number;
  /** What the service has. After a refusal the code runs again from here. */
  stored: Snapshot;
  unstored: Changes;
}

export type Vars = { readonly [name: string]: Json };

export interface Snapshot {
  readonly data: RunningData;
  readonly vars: Vars;
  /** Labels of the selects of the state, by ID. One with a result stays here until the result is delivered. */
  readonly registered: ReadonlyMap<string, string>;
  readonly spill?: Spill | undefined;
}

/** What a run is restored from. */
export interface Origin extends Snapshot {
  readonly id: string;
  readonly process: Definition;
  /** The stored selects, if the run moves to this version now. */
  readonly migrating?: readonly SelectOut[] | undefined;
  /** Its version was chosen now, and is not stored yet. */
  readonly isPinned?: true | undefined;
  /** Selects of the earlier version that are withdrawn. */
  readonly left?: Left;
  /** Effects that the service has refused, by operation. */
  readonly refused?: ReadonlyMap<string, WrittenError>;
  readonly isProbe?: true;
  /** It notes nothing for its timeline, and its end keeps only what a retry needs. */
  readonly keep?: "timeline" | "result" | undefined;
  /** The name of the worker. */
  readonly worker?: string | undefined;
}

/** A process without its code. */
export interface Definition {
  readonly name: string;
  readonly version: string;
  readonly task?: true;
  readonly mustEnd?: true;
  readonly eager?: true;
}

/** What has happened since the last put-back. */
export interface Changes {
  readonly results: ResultOut[];
  /** Entries of the steps that have ended, by operation. */
  readonly ended: Map<string, JournalEntry>;
  readonly effects: Map<string, Effect>;
  /** Timers of steps that failed, by ID of their select. */
  readonly timers: Map<string, CaseBody>;
  /** Selects to withdraw. */
  readonly cancels: Set<string>;
  /** Selects that were interrupted. A value that one of them has received must not be lost. */
  readonly interrupted: Set<string>;
  /** Withdrawn selects whose results this run of the code, or an earlier one, has dealt with. */
  readonly handled: Set<string>;
  /** Called processes to cancel, because the iteration that called them has ended. */
  readonly bound: Set<string>;
  /** Channels that only iterations which have ended could use. */
  readonly disowned: Set<string>;
  /** Something else must be stored before a step begins. */
  hasOther: boolean;
}

/** A change outside of the run that is made together with a put-back. The service may refuse it. */
export type Effect =
  | { readonly kind: "make"; readonly make: MakeBody }
  | { readonly kind: "close"; readonly close: CloseItem }
  | { readonly kind: "spawn"; readonly spawn: Spawn };

/** An operation with its place in the code, and its label. */
export interface Named {
  readonly op: string;
  readonly is: string;
  readonly thread: Thread;
}

export type Open = OpenSelect | OpenStep | OpenLoop;

export interface OpenSelect extends Named {
  readonly kind: "select";
  readonly cases: readonly CaseBody[];
  readonly choice: SelectBody["Choice"];
}

export interface OpenStep extends Named {
  readonly kind: "step";
  readonly name: string;
  readonly policy: Policy;
  /** `sleeping`: between two attempts. */
  state: "due" | "running" | "sleeping";
  /** Why it was aborted, for example because the run was cancelled. No further attempt follows. */
  aborted: Error | undefined;
  /** It runs at most once, and the service knows that it may have begun. */
  isAnnounced: boolean;
  /** When the attempt that runs was due. */
  begunMs?: number | undefined;
}

/** How often a step is tried, and with which pauses. */
export interface Policy {
  readonly attempts?: number;
  readonly first?: Duration;
  readonly max?: Duration;
  readonly factor?: number;
}

export interface OpenLoop extends Named {
  readonly kind: "loop";
  /** The journal has a cancellation that this loop must see before it continues. Without it, it has the loop's end. */
  readonly untilCancelled?: LoopFrame["cancelled"];
}

/** agenda.ts says what each of these does. */
export type Task =
  | { readonly kind: "replay"; readonly at: number }
  | { readonly kind: "result"; readonly result: ResultOut }
  | { readonly kind: "stepEnded"; readonly entry: JournalEntry }
  | { readonly kind: "replayed" | "takeover" }
  | { readonly kind: "suspect" | "lose"; readonly steps: Set<OpenStep> };

export interface Probe {
  readonly asked: Map<string, Operation>;
  /** Entries of the journal that the code did not wait for. */
  readonly unasked: Set<string>;
  /** IDs of the processes that it has started, by operation. */
  readonly spawned: Map<string, string>;
}

/** A run whose code has not begun. It has its journal to replay. */
export function newRun(origin: Origin): Run {
  const { data, vars, registered, left } = origin;
  const run: Run = {
    origin,
    phase: { is: "new" },
    isReplay: true,
    agenda: [{ kind: "replay", at: 0 }],
    arrived: new Set(),
    nowMs: 0,
    main: newScope("", new Cancellation().newThread()),
    open: new Map(),
    stopped: new Map(),
    bound: new Map(),
    used: new Map(),
    wentOn: [],
    keeps: "all",
    hasDeferred: false,
    hasRefusedValue: data.refusedValue ?? false,
    probe: origin.isProbe && { asked: new Map(), unasked: new Set(), spawned: new Map() },
    data,
    vars: {},
    headers: { ...data.headers },
    journal: new Journal(data.journal, data.slct === layouts.apart),
    loops: new Map(Object.entries(data.loops ?? {})),
    retries: new Map(Object.entries(data.retries ?? {})),
    ended: new Map(data.ended?.map((entry) => [entry.op, entry])),
    registered: new Map(registered),
    takeover: new Takeover(left, data.received),
    clockMs: 0,
    since: sinceOf(data),
    names: data.names,
    past: data.past,
    turns: data.turn,
    stored: { data, vars, registered, spill: origin.spill },
    unstored: noChanges(),
  };
  // After a crash another worker could choose another version, whose steps would get the same idempotency keys.
  if (origin.isPinned) run.unstored.hasOther = true;
  for (const [id, { select }] of left ?? []) {
    run.unstored.hasOther = true;
    if (select.Result !== undefined || !run.registered.delete(id)) continue;
    run.unstored.cancels.add(id);
    run.unstored.interrupted.add(id);
  }
  return run;
}

export function noChanges(): Changes {
  return {
    results: [],
    ended: new Map(),
    effects: new Map(),
    timers: new Map(),
    cancels: new Set(),
    interrupted: new Set(),
    handled: new Set(),
    bound: new Set(),
    disowned: new Set(),
    hasOther: false,
  };
}

export function isOver({ phase }: Run): boolean {
  return phase.is === "ended" || phase.is === "broken";
}

export function outcomeOf({ phase }: Run): Completion | undefined {
  return "outcome" in phase ? phase.outcome : undefined;
}

export function brokenBy({ phase }: Run): SlctError | undefined {
  return phase.is === "broken" ? phase.error : undefined;
}

/** Undefined unless the code has thrown. */
export function thrownBy({ phase }: Run): readonly string[] | undefined {
  return "causes" in phase ? phase.causes : undefined;
}

/** The cancellation of the run, or the end of its time. */
export function interruptionOf({ main }: Run): Error | undefined {
  return main.thread.cancellation.reason;
}

export function isCancelled(run: Run): boolean {
  return codeOf(interruptionOf(run)) === "cancelled";
}

export interface Ending {
  readonly outcome: Completion | undefined;
  readonly hasFailed: boolean;
}

/** It ended with an error, and nobody had cancelled it. */
export function hasFailed(run: Run): boolean {
  return "error" in (outcomeOf(run) ?? {}) && !isCancelled(run);
}

/** Whether the SDK has written its code: it is a queue, an object or a message. */
export function isPlumbing({ mustEnd, eager }: Definition): boolean {
  return mustEnd ?? eager ?? false;
}
