/**
 * Reads and writes the stored form of a run. No other file knows the numbers of the layouts, or tells the kind of a
 * journal entry from its fields. run.ts has the stored types, and sdk/interpreter/README.md says how to add a kind.
 *
 * No release stores its own number. A reader recognizes the data of an earlier release by the fields that are missing:
 *
 * | release | layouts | new in the data                                  | new in the journal                             |
 * | ------- | ------- | ------------------------------------------------ | ---------------------------------------------- |
 * | 0.1.0   | 1       |                                                  |                                                |
 * | 0.2.0   | 1 to 3  | `task`, `raw`, `refusedValue`, `retried`, `run`  | the marks, `kept`, `keyed`                     |
 * | 0.3.0   | 1 to 6  | `keepsDates`, `publishing`, `ran`, `end`, notes  | notes, `chan`, `causes`, spilled values        |
 * | 0.4.0   | 1 to 9  | `minRelease`, `partial`, `owed`, `next`, `names` | `refused`, the marks of failed compensations   |
 * | 0.5.0   | 1 to 9  | `defersFrom`, `aborted`, `timeoutFrom`, `unread` | `epoch`, `received`, `cleanedUp`, `sent`       |
 *
 * `takes`, `spared` and the {@link StepNotes} of an entry are new in 0.4.0 too. earlier/README.md lists the fields that
 * each release drops, and the code that reads its data.
 *
 * A worker leaves a run to other workers if it does not know the layout. It drops the fields of the data that it does
 * not know.
 */
import { caseOps } from "../../protocol/case-ops.js";
import type { Json } from "../../protocol/responses.js";
import { agentNotes, isAgentLabel, isHiddenAgentLabel } from "./earlier/agents.js";
import { parseLabel, stepNameIn } from "./operation.js";
import type { DoneData, FailedIteration, JournalChange, JournalEntry, Layout, MinRelease, PastEntry } from "./run.js";
import type { RunData, RunningData, StepNotes, Stored, StoredData, WrittenError } from "./run.js";
import type { MovedVar, ReplacedVars, SharedVar, VarChange, VarPath } from "./run.js";
import { withSpilledValues } from "./spill.js";

// ------------------------------------------------------------------------------------------------------------- layouts

/** What the layout of a run says about it. */
export interface Facts {
  /** The run has a time limit, was retried, or has an entry that is `keyed`. */
  readonly isExtended?: boolean;
  /** The run waits for a limit. */
  readonly isQueued?: boolean;
  /** The run has no version yet. Its first worker chooses one. */
  readonly isUnpinned?: boolean;
  /** The run uses the journal of its state, instead of a journal inside `Data`. */
  readonly isApart?: boolean;
  /** The journal of the state also holds the run's large values: see spill.ts. */
  readonly isSpilled?: boolean;
  /** Workers of a release before this one must leave the run to other workers. */
  readonly minRelease?: MinRelease | undefined;
}

const layouts: Readonly<Record<Layout, Facts>> = {
  1: {},
  2: { isApart: true },
  3: { isExtended: true },
  4: { isExtended: true, isUnpinned: true },
  5: { isExtended: true, isQueued: true },
  6: { isApart: true, isSpilled: true },
  7: { isExtended: true, minRelease: "0.4" },
  8: { isApart: true, isSpilled: true, minRelease: "0.4" },
  9: { isExtended: true, isUnpinned: true, minRelease: "0.4" },
};

/** The field of the data that holds the layout. */
export type Format = Pick<RunningData, "slct">;

export function factsOf({ slct }: Format): Facts {
  return layouts[slct] ?? {};
}

/** The layout for these facts. One number cannot express every combination, so the earliest check below wins. */
export function formatFor(facts: Facts): Format {
  if (facts.minRelease && facts.isApart) return { slct: 8 };
  if (facts.minRelease) return { slct: facts.isUnpinned ? 9 : 7 };
  if (facts.isSpilled) return { slct: 6 };
  if (facts.isApart) return { slct: 2 };
  if (facts.isUnpinned) return { slct: 4 };
  if (facts.isQueued) return { slct: 5 };
  return { slct: facts.isExtended ? 3 : 1 };
}

/** The same data, with the layout for these changed facts. */
export function withFacts<Data extends Format>(data: Data, changed: Facts): Data {
  return { ...data, ...formatFor({ ...factsOf(data), ...changed }) };
}

/** An ended run always has the first layout, so that every release can read its result. */
export const endedFormat: Pick<DoneData, "slct"> = { slct: 1 };

export function isRunData(data: unknown): data is RunData {
  if (typeof data !== "object" || data === null || !("slct" in data) || !("process" in data)) return false;
  return typeof data.slct === "number" && data.slct in layouts;
}

export function isDoneData(data: unknown): data is DoneData {
  return isRunData(data) && "result" in data;
}

// ---------------------------------------------------------------------------------------------------------------- runs

/**
 * The name of the workflow of a run.
 *
 * With `minRelease: "0.5"` the name is stored in a list, so an earlier worker finds no such workflow and leaves the run
 * to others. A new layout would do that too, but earlier clients could then no longer ask or cancel the run.
 */
export function workflowOf(stored: Pick<StoredData, "process">): string {
  return typeof stored.process === "string" ? stored.process : stored.process[0];
}

/**
 * Puts a stored run together: its data, its journal, and the large values that were spilled into the journal.
 * @param stateJournal the decoded journal of the state. It is needed only if the run has its journal there
 */
export function readRun(stored: StoredData, stateJournal: readonly JournalEntry[] = []): RunningData {
  if (!factsOf(stored).isApart) return readData(stored);
  const data = withSpilledValues({ ...readData(stored), journal: stateJournal });
  return withFacts(data, { isSpilled: false, minRelease: undefined });
}

/** Reads only the `Data` of a run. The journal of the result is empty if the run stores its journal apart. */
export function readData(stored: StoredData): RunningData {
  return { journal: [], ...stored, process: workflowOf(stored) };
}

/** The `Data` that is stored for an open run. */
export function writeRun({ journal, ...data }: RunningData): StoredData {
  const marked = data.minRelease ? withFacts(data, { minRelease: data.minRelease }) : data;
  const stored: StoredData = data.minRelease === "0.5" ? { ...marked, process: [data.process] } : marked;
  return factsOf(stored).isApart ? stored : Object.assign(stored, { journal });
}

/**
 * Sets `minRelease` in the data of a run, so that workers without large values and bytes leave the run to others. A
 * value that is not the data of a run is returned unchanged.
 */
export function forNewWorkers<T>(stored: T): T {
  if (!isRunData(stored)) return stored;
  const marked = <Data extends StoredData>(data: Data): Data => ({ ...data, minRelease: data.minRelease ?? "0.4" });
  if (!isDoneData(stored)) return withFacts(marked(stored), { minRelease: stored.minRelease ?? "0.4" });
  return stored.run ? { ...stored, run: marked(stored.run) } : stored;
}

/**
 * The copy of a run that its end keeps. No worker replays this copy, so it keeps a layout that earlier clients can
 * read.
 */
export function writeEndedRun(data: RunningData): StoredData {
  return Object.assign(writeRun(data), { slct: data.slct });
}

/**
 * The change that turns the stored journal `before` into the journal of `data`. Returns undefined if the journal is
 * part of `Data`.
 */
export function journalChange(data: RunningData, before: readonly JournalEntry[]): JournalChange | undefined {
  if (!factsOf(data).isApart) return undefined;
  const keep = sharedLength(data.journal, before);
  return { keep, add: data.journal.slice(keep) };
}

/** The length of the common beginning of two journals. Entries are compared by identity. */
export function sharedLength(one: readonly JournalEntry[], other: readonly JournalEntry[]): number {
  const changed = one.findIndex((entry, at) => entry !== other[at]);
  return changed < 0 ? one.length : changed;
}

// ------------------------------------------------------------------------------------------------------------- entries

/**
 * How an operation has ended. This leaves out the operation, its label and its notes, because every stored entry has
 * those in the same fields.
 */
export type Entry = WaitEntry | WorkEntry | EffectEntry | MarkEntry | LeftEntry;

/** A select has fired. The start and the cancellation of a run are selects too. */
export interface WaitEntry {
  readonly kind: "wait";
  /** Time of the log, unix ms. */
  readonly firedAt: number;
  readonly case: number;
  /** The value that a receive has got. */
  readonly data: Json | undefined;
  readonly isOk: boolean;
  /** The channel was closed, as the result of a run or of a promise is. */
  readonly isClosed: boolean;
  /** The error with which the channel was closed. Anybody can close a channel, so this may be any value. */
  readonly error: WrittenError | undefined;
  /** Why the schema has refused `data`. */
  readonly refusal: WrittenError | undefined;
  /**
   * Set only for a cancellation: the code is told even if it does not wait at that moment, and compensations are not
   * interrupted.
   */
  readonly isToldLater: boolean;
  /** Set only for an interruption that has ended a broken run: the operation in whose turn the code had broken. */
  readonly brokeAt: string | undefined;
}

/** A step or a loop has ended, with a result or with an error. */
export interface WorkEntry {
  readonly kind: "step" | "loop";
  /** `lost` says why the stored value is not what the step has returned. */
  readonly result: (Stored & { readonly lost?: string }) | undefined;
  readonly error: WrittenError | undefined;
  /** The body of the loop knew of a cancellation. */
  readonly isTold: boolean;
  readonly changedVars: readonly VarChange[] | undefined;
  readonly replacedVars: ReplacedVars | undefined;
  readonly copiedVars: readonly VarPath[] | undefined;
  readonly sharedVars: readonly SharedVar[] | undefined;
  readonly movedVars: readonly MovedVar[] | undefined;
  readonly source: number | string | undefined;
  readonly failedIteration: FailedIteration | undefined;
}

/** The code has made or closed a channel, or has started a run. */
export interface EffectEntry {
  readonly kind: "effect";
  /** Why the service has refused the effect. */
  readonly refusal: WrittenError | undefined;
  /** A fingerprint of the input of the run that was started. */
  readonly inputFingerprint: string | undefined;
  /** The value of the message, if the run that was started is an object. */
  readonly sent: Json | undefined;
  /** The run that was started is a message, and its ID contains the key of the object and the handler. */
  readonly isKeyed: boolean;
  /** How often this run had been retried when it started the other one. */
  readonly round: number | undefined;
  /** How many bugs had led to other work at this operation. */
  readonly bugs: number | undefined;
}

/** An entry that the code has not asked for: see `marks` in run.ts, owed.ts and spill.ts. */
export interface MarkEntry {
  readonly kind: "mark";
  /** The runs whose results the code still waited for when it failed. */
  readonly calls: readonly string[];
  /** The operations whose errors have ended the run or the compensation. */
  readonly causes: readonly string[];
  /** The operations that ended after the failure, in code that continued. */
  readonly wentOn: readonly string[];
}

/** The code has given up a wait. Only `Past` has such entries. */
export interface LeftEntry {
  readonly kind: "left";
}

/** The fields that an entry must keep when it loses its values, so that {@link readEntry} still finds its kind. */
export const kindMembers: readonly string[] = ["at", "case", "closed", "chan", "did", "calls", "hidden"];

export function readEntry(entry: PastEntry): Entry {
  if ("left" in entry) return { kind: "left" };
  if ("at" in entry) {
    const closedWith = entry.closed && (entry.data as { readonly error?: WrittenError } | null | undefined);
    return {
      kind: "wait",
      firedAt: entry.at,
      case: entry.case,
      data: entry.data,
      isOk: entry.ok ?? true,
      isClosed: entry.closed ?? false,
      error: closedWith?.error,
      refusal: entry.refused,
      isToldLater: entry.kept ?? false,
      brokeAt: entry.brokeAt,
    };
  }
  if (!("did" in entry)) {
    return {
      kind: stepNameIn(entry.is) === undefined ? "loop" : "step",
      result: "value" in entry ? entry : undefined,
      error: "error" in entry ? entry.error : undefined,
      isTold: entry.told ?? false,
      changedVars: entry.vars,
      replacedVars: entry.replacedVars,
      copiedVars: entry.copiedVars,
      sharedVars: entry.sharedVars,
      movedVars: entry.movedVars,
      source: entry.source,
      failedIteration: "last" in entry ? entry.last : undefined,
    };
  }
  if (!isOperation(entry.op)) {
    const { calls = [], causes = [], wentOn = [] } = entry;
    return { kind: "mark", calls, causes, wentOn };
  }
  return {
    kind: "effect",
    refusal: entry.did === true ? undefined : entry.did,
    inputFingerprint: entry.given,
    sent: entry.sent,
    isKeyed: entry.keyed ?? false,
    round: entry.round,
    bugs: entry.bugs,
  };
}

/** Reads the entry if it exists and has one of these kinds: `readAs(entry, "wait")?.firedAt`. */
export function readAs<Kind extends Entry["kind"]>(
  entry: PastEntry | undefined,
  ...kinds: readonly Kind[]
): (Entry & { readonly kind: Kind }) | undefined {
  const read = entry && readEntry(entry);
  return read && kinds.includes(read.kind as Kind) ? (read as Entry & { readonly kind: Kind }) : undefined;
}

/**
 * The operations of the code begin with a digit. The marks, the start and the cancellation have words as their names.
 */
export function isOperation(op: string): boolean {
  return /^\d/.test(op);
}

/** The error of a step or a loop, or of the run or promise that a wait has expected. */
export function errorOf(entry: PastEntry): WrittenError | undefined {
  return readAs(entry, "wait", "step", "loop")?.error;
}

/**
 * The channel on which a wait has got the result of a run or of a promise. An entry without `chan` tells the channel
 * only through the label of its select.
 */
export function closedChannelOf(entry: JournalEntry): string | undefined {
  if (!("closed" in entry)) return undefined;
  const operation = parseLabel(entry.is);
  const fired = operation?.kind === "select" ? operation.cases[entry.case] : undefined;
  return entry.chan ?? (fired?.Op === caseOps.recv ? String(fired.Chan) : "");
}

// ------------------------------------------------------------------------------------------------------ notes of steps

/** The notes are empty unless the entry belongs to a step that has a result. */
export function readStepNotes(entry: PastEntry): StepNotes {
  if (!("value" in entry)) return {};
  return hasStepNotes(entry) || !isAgentLabel(entry.is) ? entry : agentNotes(entry.is, entry.value);
}

/** Whether the entry is a hidden step that only serves an agent itself, such as `~ui`. */
export function isInternalStep(entry: PastEntry): boolean {
  return isHiddenAgentLabel(entry.is) && readStepNotes(entry).hidden === true;
}

/**
 * The notes to store in the entry of a step with a result. If a user's step has a name that agents use, `hidden: false`
 * keeps earlier/agents.ts from reading it as the step of an agent.
 */
export function writeStepNotes(label: string, notes: StepNotes = {}): StepNotes {
  return hasStepNotes(notes) || !isAgentLabel(label) ? notes : { hidden: false };
}

function hasStepNotes({ hidden, summary, counts }: StepNotes): boolean {
  return (hidden ?? summary ?? counts) !== undefined;
}
