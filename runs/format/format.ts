/**
 * Reads and writes the stored form of a run. No other file knows the numbers of the layouts, or tells the kind of a journal entry
 * from its members. run.ts has the stored types, and sdk/interpreter/README.md says how to add a kind.
 *
 * No release stores its own number. A reader knows an earlier one by what it has not written:
 *
 * | release | layouts | new in the data                                  | new in the journal                             |
 * | ------- | ------- | ------------------------------------------------ | ---------------------------------------------- |
 * | 0.1.0   | 1       |                                                  |                                                |
 * | 0.2.0   | 1 to 3  | `task`, `raw`, `refusedValue`, `retried`, `run`  | the marks, `kept`, `keyed`                     |
 * | 0.3.0   | 1 to 6  | `keepsDates`, `publishing`, `ran`, `end`, notes  | notes, `chan`, `causes`, spilled values        |
 * | 0.4.0   | 1 to 9  | `minRelease`, `partial`, `owed`, `next`, `names` | `refused`, the marks of failed compensations   |
 * | 0.5.0   | 1 to 9  | `defersFrom`, `aborted`, `timeoutFrom`, `unread` | `epoch`, `received`, `cleanedUp`, `sent`       |
 *
 * `takes`, `spared` and the {@link StepNotes} of an entry are new in 0.4.0 too.
 * Release 0.3.0 knew the steps of an agent by name: earlier/agents.ts.
 *
 * A worker leaves a run to others if it does not know the layout. It drops the members of the data that it does not know.
 */
import { caseOps } from "../../protocol/case-ops.js";
import type { Json } from "../../protocol/responses.js";
import { agentNotes, isAgentLabel, isHiddenAgentLabel } from "./earlier/agents.js";
import { parseLabel, stepNameIn } from "./operation.js";
import type { DoneData, FailedIteration, JournalChange, JournalEntry, Layout, MinRelease, PastEntry } from "./run.js";
import type { RunData, RunningData, StepNotes, Stored, StoredData, WrittenError } from "./run.js";
import { withSpilledValues } from "./spill.js";

// ------------------------------------------------------------------------------------------------------------- layouts

/** What the layout of a run says about it. */
export interface Facts {
  /** It has a time limit, was retried, or has an entry that is `keyed`. */
  readonly isExtended?: boolean;
  /** It waits for a limit. */
  readonly isQueued?: boolean;
  /** Its first worker chooses its version. */
  readonly isUnpinned?: boolean;
  /** Its journal is that of the state, and not part of `Data`. */
  readonly isApart?: boolean;
  /** That journal has its large values too. */
  readonly isSpilled?: boolean;
  /** Workers of 0.3.0 must leave it to others. */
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

/** The member of the data that has the layout. */
export type Format = Pick<RunningData, "slct">;

export function factsOf({ slct }: Format): Facts {
  return layouts[slct] ?? {};
}

/** The layout for these facts. One number cannot say all of them, so the first one here wins. */
export function formatFor(facts: Facts): Format {
  if (facts.minRelease) return { slct: facts.isApart ? 8 : facts.isUnpinned ? 9 : 7 };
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

/** Every release can read the result of a run that has ended. */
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
 * The name of the workflow of a run. With `minRelease: "0.5"` it is stored in a list, so a worker of 0.4.0 finds no such workflow and
 * leaves the run to others. A new layout would do that too, but clients of 0.4.0 could then no longer ask or cancel the run.
 */
export function workflowOf(stored: Pick<StoredData, "process">): string {
  return typeof stored.process === "string" ? stored.process : stored.process[0];
}

/**
 * A run with its journal and its large values in their places.
 * @param stateJournal the decoded journal of the state. It is needed only if the run has its journal there
 */
export function readRun(stored: StoredData, stateJournal: readonly JournalEntry[] = []): RunningData {
  if (!factsOf(stored).isApart) return readData(stored);
  const data = withSpilledValues({ ...readData(stored), journal: stateJournal });
  return withFacts(data, { isSpilled: false, minRelease: undefined });
}

/** A run as far as `Data` has it. Its journal is empty if that is stored apart. */
export function readData(stored: StoredData): RunningData {
  return { journal: [], ...stored, process: workflowOf(stored) };
}

/** What `Data` has of a run that goes on. */
export function writeRun({ journal, ...data }: RunningData): StoredData {
  const marked = data.minRelease ? withFacts(data, { minRelease: data.minRelease }) : data;
  const stored: StoredData = data.minRelease === "0.5" ? { ...marked, process: [data.process] } : marked;
  return factsOf(stored).isApart ? stored : Object.assign(stored, { journal });
}

/** Marks the data of a run so that workers of 0.3.0 leave it to others. Anything else stays as it is. */
export function forNewWorkers<T>(stored: T): T {
  if (!isRunData(stored)) return stored;
  const marked = <Data extends StoredData>(data: Data): Data => ({ ...data, minRelease: data.minRelease ?? "0.4" });
  if (!isDoneData(stored)) return withFacts(marked(stored), { minRelease: stored.minRelease ?? "0.4" });
  return stored.run ? { ...stored, run: marked(stored.run) } : stored;
}

/** What the end of a run keeps of it. No worker replays that, so it has a layout that older clients read too. */
export function writeEndedRun(data: RunningData): StoredData {
  return Object.assign(writeRun(data), { slct: data.slct });
}

/** What the journal of the state needs, if it has had the entries `before`. Undefined if the journal is part of `Data`. */
export function journalChange(data: RunningData, before: readonly JournalEntry[]): JournalChange | undefined {
  if (!factsOf(data).isApart) return undefined;
  const keep = sharedLength(data.journal, before);
  return { keep, add: data.journal.slice(keep) };
}

/** How many of their first entries two forms of a journal share. */
export function sharedLength(one: readonly JournalEntry[], other: readonly JournalEntry[]): number {
  const changed = one.findIndex((entry, at) => entry !== other[at]);
  return changed < 0 ? one.length : changed;
}

// ------------------------------------------------------------------------------------------------------------- entries

/** How an operation has ended. The operation, its label and its notes are the same members of every stored entry. */
export type Entry = WaitEntry | WorkEntry | EffectEntry | MarkEntry | LeftEntry;

/** A select has fired. The start and the cancellation of a run are selects too. */
export interface WaitEntry {
  readonly kind: "wait";
  /** Time of the log, unix ms. */
  readonly firedAt: number;
  readonly case: number;
  /** What a receive has got. */
  readonly data: Json | undefined;
  readonly isOk: boolean;
  /** The channel was closed, as the result of a run or of a promise is. */
  readonly isClosed: boolean;
  /** The error with which it was closed. Anybody can close a channel, so this may be any value. */
  readonly error: WrittenError | undefined;
  /** Why the schema has refused `data`. */
  readonly refusal: WrittenError | undefined;
  /** Of a cancellation: the code is told even if it does not wait at that moment, and compensations are not interrupted. */
  readonly isToldLater: boolean;
}

/** A step or a loop has ended, with a result or with an error. */
export interface WorkEntry {
  readonly kind: "step" | "loop";
  /** `lost` says why its value is not what the step has returned. */
  readonly result: (Stored & { readonly lost?: string }) | undefined;
  readonly error: WrittenError | undefined;
  /** The body of the loop knew of a cancellation. */
  readonly isTold: boolean;
  readonly failedIteration: FailedIteration | undefined;
}

/** The code has made or closed a channel, or has started a run. */
export interface EffectEntry {
  readonly kind: "effect";
  /** Why the service has refused it. */
  readonly refusal: WrittenError | undefined;
  /** Of the run that was started. */
  readonly inputFingerprint: string | undefined;
  /** That run is an object, and gets this value. */
  readonly sent: Json | undefined;
  /** That run is a message whose ID has the key of the object and the handler. */
  readonly isKeyed: boolean;
  /** That run was started after so many retries of this one. */
  readonly round: number | undefined;
}

/** An entry that the code has not asked for: see `marks` in run.ts, owed.ts and spill.ts. */
export interface MarkEntry {
  readonly kind: "mark";
  /** The runs whose results the code still waited for when it failed. */
  readonly calls: readonly string[];
  /** The operations whose errors have ended the run or the compensation. */
  readonly causes: readonly string[];
  /** The operations that ended after the failure, in code that went on. */
  readonly wentOn: readonly string[];
}

/** The code has given up a wait. Only `Past` has such entries. */
export interface LeftEntry {
  readonly kind: "left";
}

/** The members that an entry must keep when it loses its values, so that it is still read as what it is. */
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
    };
  }
  if (!("did" in entry)) {
    return {
      kind: stepNameIn(entry.is) === undefined ? "loop" : "step",
      result: "value" in entry ? entry : undefined,
      error: "error" in entry ? entry.error : undefined,
      isTold: entry.told ?? false,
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
  };
}

/** The entry if it is there and of one of these kinds: `readAs(entry, "wait")?.firedAt`. */
export function readAs<Kind extends Entry["kind"]>(
  entry: PastEntry | undefined,
  ...kinds: readonly Kind[]
): (Entry & { readonly kind: Kind }) | undefined {
  const read = entry && readEntry(entry);
  return read && kinds.includes(read.kind as Kind) ? (read as Entry & { readonly kind: Kind }) : undefined;
}

/** Operations of the code begin with a digit. The marks, the start and the cancellation have words. */
export function isOperation(op: string): boolean {
  return /^\d/.test(op);
}

/** The error of a step or a loop, or of the run or promise that a wait has expected. */
export function errorOf(entry: PastEntry): WrittenError | undefined {
  return readAs(entry, "wait", "step", "loop")?.error;
}

/** The channel on which a wait has got the result of a run or of a promise. Workers of 0.2.0 wrote only the label of the select. */
export function closedChannelOf(entry: JournalEntry): string | undefined {
  if (!("closed" in entry)) return undefined;
  const operation = parseLabel(entry.is);
  const fired = operation?.kind === "select" ? operation.cases[entry.case] : undefined;
  return entry.chan ?? (fired?.Op === caseOps.recv ? String(fired.Chan) : "");
}

// ------------------------------------------------------------------------------------------------------ notes of steps

/** Empty unless the entry is that of a step with a result. */
export function readStepNotes(entry: PastEntry): StepNotes {
  if (!("value" in entry)) return {};
  return hasStepNotes(entry) || !isAgentLabel(entry.is) ? entry : agentNotes(entry.is, entry.value);
}

/** Whether the entry is a hidden step that only serves an agent itself, such as `~ui`. */
export function isInternalStep(entry: PastEntry): boolean {
  return isHiddenAgentLabel(entry.is) && readStepNotes(entry).hidden === true;
}

/** The members for the entry of a step with a result. `hidden: false` tells a step of a user from one of an agent of 0.3.0. */
export function writeStepNotes(label: string, notes: StepNotes = {}): StepNotes {
  return hasStepNotes(notes) || !isAgentLabel(label) ? notes : { hidden: false };
}

function hasStepNotes({ hidden, summary, counts }: StepNotes): boolean {
  return (hidden ?? summary ?? counts) !== undefined;
}
