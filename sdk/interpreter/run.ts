/**
 * The state of the interpreter: one run, as it is stored and as far as its code has got since then.
 *
 * Only the files of this folder change it. The code itself changes `vars` and `headers`.
 */
import type { MapNote } from "../../runs/format/run.js";
import type { Json, ResultOut, SelectOut } from "../../protocol/responses.js";
import { unpackRetries } from "../../runs/format/failed-steps.js";
import { factsOf } from "../../runs/format/format.js";
import type { Operation } from "../../runs/format/operation.js";
import type { CaseBody, CloseItem, MakeBody } from "../../protocol/requests.js";
import { sinceOf, type Completion, type JournalEntry, type LoopFrame } from "../../runs/format/run.js";
import type {
  AbortedStep,
  Begun,
  Epoch,
  LeaseStep,
  Owed,
  Past,
  ProcessHeaders,
  RunningData,
  StepRetry,
  WrittenError,
} from "../../runs/format/run.js";
import { codeOf, type SlctError } from "../values/errors.js";
import type { Spawn } from "../values/start.js";
import { Cancellation } from "./cancellation.js";
import { Journal } from "./journal.js";
import { OpenOperations, type Open, type OpenStep } from "./open.js";
import { newScope, type Scope, type TurnTime } from "./scope.js";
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
  /** The code has thrown. Its threads stop, and then it undoes. In `legacyCompensation` they go on: see earlier.ts. */
  | { readonly is: "stopping" | "undoing" | "legacyCompensation"; readonly causes: readonly string[] }
  | { readonly is: "ended"; readonly outcome: Completion; readonly causes: readonly string[] | undefined }
  /** Every further run of this code would meet the error. Nothing may be stored. */
  | {
      readonly is: "broken";
      readonly error: SlctError;
      readonly outcome: Completion | undefined;
      readonly isInReplay: boolean;
    };

/** See clock.ts. Times of the log, in unix ms. */
export interface Clock {
  /** That of the current turn. */
  readonly turn: TurnTime;
  /** The latest time that any turn has had. */
  latestMs: number;
  /** When the last select has fired. */
  readonly waitedMs: number;
}

export interface Run {
  readonly origin: Origin;
  phase: Phase;
  /** The code gets what its journal has. */
  isReplay: boolean;
  /** The code has ended in its replay, before it got this answer of the journal. */
  unreplayed: JournalEntry | undefined;
  /** What has arrived and is not dealt with, in order. */
  readonly agenda: AgendaItem[];
  /** Selects with a result that the code is about to get. */
  arrived: ReadonlySet<string>;
  clock: Clock;
  /** The iteration whose body is being called. That code may read the clock of an outer `p`. */
  entering: Scope | undefined;
  /** How many results the code has got, and the epoch of the last one: see epochs.ts. */
  results: number;
  epoch: Epoch;

  readonly main: Scope;
  /** Operations that have no answer yet. */
  readonly open: OpenOperations;
  /** It has had more open waits than a state has selects. */
  isWide: boolean;
  /** See {@link RunningData.minRelease}. */
  needsNewWorker: boolean;
  /** Its `minRelease` is 0.5. */
  excludesOlderWorkers: boolean;
  /** See {@link RunningData.aborted}. By operation. */
  readonly aborted: Map<string, AbortedStep>;
  /** The code has begun work after it was told of the interruption of the run. */
  hasCleanedUp: boolean;
  /** Operations of threads that have stopped. Only the journal of a worker that let them go on has their answers. */
  readonly stopped: Map<string, Open>;
  /** IDs of called processes that are cancelled when their caller or its iteration ends, with the operation of the call. */
  readonly ownedChildren: Map<string, string>;
  /** IDs of the children with a key from the code that it may still cancel. Another run may have started them. */
  readonly named: Set<string>;
  /** IDs of the promises and children of iterations that run, by operation. */
  readonly used: Map<string, string>;
  /** The places that the code holds at limits, by the operation of their take, the oldest first. */
  readonly places: Map<string, HeldPlace>;
  /** Effects that wait for a lost place, by operation: see lost-places.ts. */
  readonly postponed: Map<string, { readonly entry: JournalEntry; readonly effect: Effect }>;
  /** For the mark `undo`: see `wentOn` of {@link JournalEntry}. */
  readonly endedAfterFailure: string[];
  /** What its end keeps. `timeline`: it cannot be retried, because it undoes its work in its own way. */
  keeps: "all" | "timeline" | "nothing";
  /** The turn of a compensation: see compensation.ts. */
  compensationTurn: CompensationTurn | undefined;
  /** A compensation has failed. */
  owed: Owed | undefined;
  /** The code has something to undo. */
  hasDeferred: boolean;
  /** The entry with which this turn began, and the children after whose results the code has called `p.defer`. */
  given: JournalEntry | undefined;
  readonly undoes: Set<string>;
  /** See {@link RunningData.refusedValue}. */
  hasRefusedValue: boolean;
  /** Only while a retry is completed: see complete-retry.ts. */
  readonly probe: Probe | undefined;

  /** That of `origin`, with the input as its schema has accepted it. */
  data: RunningData;
  readonly vars: Record<string, Json>;
  readonly headers: ProcessHeaders;
  readonly journal: Journal;
  /** Where `p.since` is false: see since.ts. */
  older: readonly OlderWay[];
  /** Running loops, by operation. */
  readonly loops: Map<string, LoopFrame>;
  /** Failed steps that will be tried again, by operation. */
  readonly retries: Map<string, StepRetry>;
  /** Their timers that the service does not have, by ID of the select. */
  readonly timers: Map<string, Timer>;
  /** Results of steps that the code has not got yet, by operation. */
  readonly ended: Map<string, JournalEntry>;
  /** Labels of the open selects that the service has, by ID. */
  readonly registered: Map<string, string>;
  readonly selectCount: SelectCount;
  /** The steps among them go when the code asks for them. */
  readonly mayHaveBegun: MayHaveBegun;
  /** Results for the code of an earlier version, and for threads that have stopped. */
  readonly takeover: Takeover;
  /** A branch that is being stopped may hold a value: see unused.ts. */
  readonly held: Map<string, HeldValue>;
  /** The selects whose turns have changed the variables, and the JSON of those before the turn of `given`. */
  readonly varChanges: { readonly selects: Set<string>; before?: string | undefined };
  /** See {@link RunningData.unfinished}. */
  unfinished: readonly ResultOut[];
  /** For the log of the worker. The runner takes them. */
  readonly warnings: Set<string>;
  /** See {@link RunningData.addsCases}. */
  addsCases: boolean;

  /** The clock of the worker when the code last got something, and what it lacks to the time of the log. */
  clockMs: number;
  skewMs: number;

  // ---- only for the timeline: notes.ts
  /** When the code reached its open selects, by operation. */
  readonly since: Map<string, number>;
  readonly maps: Map<string, OpenMap>;
  past: Past | undefined;
  names: readonly string[] | undefined;

  /** How often the run was put back. Shows whether it is as new as a stored state. */
  turns: number;
  /** What the service has. After a refusal the code runs again from here. */
  stored: Snapshot;
  unstored: Changes;
  refusals: RefusalState;
  /** The first of these changes, if they are too many for one commit: see partial-commits.ts. */
  readonly partialCommits: PartialCommit[];
}

/** What has come of the refusals since the last commit was stored. */
export interface RefusalState {
  /** The service has refused the last commit for its size or content, so a rescue leaves out large results. */
  readonly isTooMuch: boolean;
  /** The code was told of such a refusal. */
  readonly isTold: boolean;
}

export const noRefusals: RefusalState = { isTooMuch: false, isTold: false };

export type OlderWay = NonNullable<RunningData["older"]>[number];

/** The run comes from the code of another version. */
export interface Move {
  readonly from: string;
  /** That code may have got further than the journal says, and begun a step there. */
  readonly isAhead: boolean;
}

export interface HeldValue {
  /** How far the branch has come with it. `tried`: it may have had an effect, but no work has ended. */
  readonly use: "none" | "tried" | "begun";
  /** The operations that are stopped. */
  readonly waits: readonly string[];
}

/** See places.ts. */
export interface HeldPlace {
  readonly take: CaseBody;
  phase: "lost" | "new" | "used" | "spent";
}

export interface CompensationTurn {
  readonly number: number;
  /** The operations that the compensation has asked for. */
  readonly asked: string[];
  /** If it is put off at its mark: how many operations its scopes had there. */
  readonly counts: { readonly [path: string]: number } | undefined;
}

/** What earlier workers may have begun without an entry in the journal: see begun.ts. */
export interface MayHaveBegun {
  /** By operation. */
  readonly steps: Map<string, Begun | LeaseStep>;
  /** See {@link RunningData.next}. */
  readonly next: readonly string[];
}

/** The selects of the state while a worker holds it. One that has a result stays there until the run is put back. */
export interface SelectCount {
  count: number;
  /** Those that had a result at the hand-out. A put-back removes only these. */
  delivered: number;
}

/** The run when a commit was full. The lists have the keys of its {@link Changes}. */
export interface PartialCommit extends Readonly<Record<PartialCommitList, readonly string[]>> {
  readonly data: RunningData;
  readonly registered: ReadonlyMap<string, string>;
  /** Steps with one attempt that had begun. */
  readonly begun: readonly JournalEntry[];
}

export const partialCommitLists = ["ended", "effects", "cancels", "bound", "disowned"] as const;
export type PartialCommitList = (typeof partialCommitLists)[number];

/** What a commit has so far. */
export interface CommitSize {
  /** Effects, children to cancel, and channels to give up. */
  items: number;
  weight: number;
  /** Values that `weight` does not count yet. Most commits have only one, and nobody asks for its weight. */
  readonly unweighed: unknown[];
}

export function isDroppedByFailure(effect: Effect | undefined): boolean {
  return effect?.kind === "close" && effect.unlessFailed === true;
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
  readonly workflow: Definition;
  /** The stored selects, if the run moves to this version now. */
  readonly migrating?: readonly SelectOut[] | undefined;
  readonly move?: Move | undefined;
  /** Its version was chosen now, and is not stored yet. */
  readonly isPinned?: true | undefined;
  /** Selects of the earlier version that are withdrawn. */
  readonly left?: Left;
  /** Effects that the service has refused, and selects whose values their schemas have, by operation. */
  readonly refused?: ReadonlyMap<string, WrittenError>;
  readonly isProbe?: true;
  /** The probe is that of way-out.ts. */
  readonly findsWayOut?: true;
  /** The selects of the state, if the cluster can replace one. */
  readonly selects?: readonly SelectOut[] | undefined;
  readonly mayHaveBegun?: MayHaveBegun | undefined;
  /** The steps that this worker has begun right after a wait, in any run of this code. See {@link RunningData.next}. */
  readonly firstSteps?: ReadonlySet<string> | undefined;
  /** All its changes reach the service in one request, as the answer to a callback. */
  readonly hasOneCommit?: boolean;
  /** The cluster has the choice `timely`. */
  readonly hasTimely?: boolean;
  /** After a refusal: those of the run before. */
  readonly selectCount?: SelectCount;
  readonly refusals?: RefusalState;
  readonly skewMs?: number;
  /** It notes nothing for its timeline, and its end keeps only what a retry needs. */
  readonly keep?: "timeline" | "result" | undefined;
  /** The name of the worker. */
  readonly worker?: string | undefined;
}

/** A `p.map` as far as the code has come. */
export interface OpenMap {
  readonly scope: Scope;
  concurrency: number;
  readonly counts: { -readonly [K in keyof MapNote]: MapNote[K] };
}

/** A process without its code. */
export interface Definition {
  readonly name: string;
  readonly version: string;
  /** The variables that are also labels. */
  readonly labels?: readonly string[] | undefined;
  readonly task?: true;
  readonly mustEnd?: true;
  readonly eager?: true;
  readonly isWorkflow?: true;
  readonly isHosted?: true;
  readonly ignoresEpochs?: true;
  readonly hasNoSteps?: true;
  readonly keepsOlderWays?: true;
}

/** What has happened since the last put-back. */
export interface Changes {
  readonly results: ResultOut[];
  /** The entries that the code has got, also those that a loop has dropped since. */
  readonly given: JournalEntry[];
  /** Entries of the steps that have ended, by operation. */
  readonly ended: Map<string, JournalEntry>;
  readonly effects: Map<string, Effect>;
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
  /** Takes whose places the code has freed before the rates have counted them. */
  readonly spent: Set<string>;
  /** Something else must be stored before a step begins. */
  mustCommit: boolean;
  /** Of those behind the last portion. */
  size: CommitSize;
}

/** A change outside of the run that is made together with a put-back. The service may refuse it. */
export type Effect =
  | { readonly kind: "make"; readonly make: MakeBody }
  /** `unlessFailed`: a commit that fails the run leaves it out, and a retry does not find it in the journal. */
  | { readonly kind: "close"; readonly close: CloseItem; readonly unlessFailed?: boolean }
  | { readonly kind: "spawn"; readonly spawn: Spawn };

/** The timer for the next attempt of a step, until the service has it. */
export interface Timer {
  readonly time: { readonly After: number } | { readonly At: number };
  /** `time` counts from the commit after so many. A later commit uses `dueAt`, by the clock of the worker. */
  readonly turn: number;
  readonly dueAt: number;
}

/** agenda.ts says what each of these does. */
export type AgendaItem =
  | { readonly kind: "replay"; readonly at: number }
  | { readonly kind: "result"; readonly result: ResultOut; readonly isDelivered: boolean }
  | { readonly kind: "stepEnded"; readonly entry: JournalEntry }
  | { readonly kind: "replayed" | "takeover" | "delivered" }
  | { readonly kind: "suspect" | "lose"; readonly steps: Set<OpenStep>; readonly why?: string | undefined };

export interface Probe {
  readonly asked: Map<string, Operation>;
  /** For each of them, the operation whose result began the turn in which the code asked for it. */
  readonly turns: Map<string, string>;
  /** By operation: where it has let the code throw, and whether the code has then asked for what the run has there. */
  readonly thrown: Map<string, { readonly recorded: string | undefined; isPassed: boolean }>;
  /** Entries of the journal that the code did not wait for. */
  readonly unasked: Set<string>;
  /** IDs of the processes that it has started, by operation. */
  readonly spawned: Map<string, string>;
  /** The older ways that it has taken, each with the size of `asked` at its first call. */
  readonly older: Map<OlderWay, number>;
}

/** A run whose code has not begun. It has its journal to replay. */
export function newRun(origin: Origin): Run {
  const { data, vars, registered, left } = origin;
  const run: Run = {
    origin,
    phase: { is: "new" },
    isReplay: true,
    unreplayed: undefined,
    agenda: [{ kind: "replay", at: 0 }],
    arrived: new Set(),
    clock: { turn: { now: 0 }, latestMs: 0, waitedMs: 0 },
    entering: undefined,
    results: 0,
    epoch: {},
    main: newScope("", new Cancellation().newBranch()),
    open: new OpenOperations(),
    isWide: false,
    needsNewWorker: data.minRelease !== undefined,
    excludesOlderWorkers: data.minRelease === "0.5",
    aborted: new Map(data.aborted?.map((step) => [step.op, step])),
    hasCleanedUp: false,
    stopped: new Map(),
    ownedChildren: new Map(),
    named: new Set(),
    used: new Map(),
    places: new Map(),
    postponed: new Map(),
    endedAfterFailure: [],
    keeps: "all",
    hasDeferred: false,
    given: undefined,
    undoes: new Set(),
    compensationTurn: undefined,
    owed: undefined,
    hasRefusedValue: data.refusedValue ?? false,
    probe: origin.isProbe && newProbe(),
    data,
    vars: {},
    headers: { ...data.headers },
    journal: new Journal(data.journal, factsOf(data).isApart ?? false),
    older: data.older ?? [],
    loops: new Map(Object.entries(data.loops ?? {})),
    retries: unpackRetries(data),
    timers: new Map(),
    ended: new Map(data.ended?.map((entry) => [entry.op, entry])),
    registered: new Map(registered),
    selectCount: origin.selectCount ?? { count: registered.size, delivered: 0 },
    mayHaveBegun: { steps: new Map(origin.mayHaveBegun?.steps), next: origin.mayHaveBegun?.next ?? [] },
    takeover: new Takeover(left, data.received),
    held: new Map(),
    varChanges: { selects: new Set() },
    unfinished: data.unfinished ?? [],
    warnings: new Set(),
    addsCases: data.addsCases ?? false,
    clockMs: 0,
    skewMs: origin.skewMs ?? 0,
    since: sinceOf(data),
    names: data.names,
    maps: new Map(),
    past: data.past,
    turns: data.turn,
    stored: { data, vars, registered, spill: origin.spill },
    unstored: noChanges(),
    refusals: origin.refusals ?? noRefusals,
    partialCommits: [],
  };
  // After a crash another worker could choose another version, whose steps would get the same idempotency keys.
  if (origin.isPinned) run.unstored.mustCommit = true;
  if (left) withdrawLeft(run, left);
  return run;
}

function newProbe(): Probe {
  return {
    asked: new Map(),
    turns: new Map(),
    thrown: new Map(),
    unasked: new Set(),
    spawned: new Map(),
    older: new Map(),
  };
}

function withdrawLeft({ unstored, registered }: Run, left: Left): void {
  for (const [id, { select }] of left) {
    unstored.mustCommit = true;
    if (select.Result !== undefined || !registered.delete(id)) continue;
    unstored.cancels.add(id);
    unstored.interrupted.add(id);
  }
}

export function noChanges(): Changes {
  return {
    results: [],
    given: [],
    ended: new Map(),
    effects: new Map(),
    cancels: new Set(),
    interrupted: new Set(),
    handled: new Set(),
    bound: new Set(),
    disowned: new Set(),
    spent: new Set(),
    mustCommit: false,
    size: emptyCommitSize(),
  };
}

export function emptyCommitSize(): CommitSize {
  return { items: 0, weight: 0, unweighed: [] };
}

/** Whether all that the code does now is stored already. The replay of a portion does more than its journal has. */
export function isRecorded({ isReplay, origin }: Run): boolean {
  return isReplay && origin.data.partial === undefined;
}

/** Changes with each commit, and with each step that ends. */
export function progressOf({ turns, unstored }: Run): string {
  return `${turns}.${unstored.ended.size}`;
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
  return main.branch.cancellation.reason;
}

export function isCancelled(run: Run): boolean {
  return codeOf(interruptionOf(run)) === "cancelled";
}

export interface Ending {
  readonly outcome: Completion | undefined;
  readonly hasFailed: boolean;
  readonly owed?: Owed | undefined;
}

/** It ended with an error, and nobody had cancelled it. */
export function hasFailed(run: Run): boolean {
  return "error" in (outcomeOf(run) ?? {}) && !isCancelled(run);
}

/** Whether the SDK has written its code: it is a queue, an object or a message. */
export function isBuiltIn({ mustEnd, eager }: Definition): boolean {
  return mustEnd ?? eager ?? false;
}
