/**
 * Reads a stored run, whichever release has written it. This is the only file that imports migrations/runs/.
 *
 * A reader gets today's form. If something cannot be converted, the run gets a mark instead, such as a quirk, and the code
 * that follows that mark is with its user.
 */
import { agentNotes, isAgentLabel, isHiddenAgentLabel } from "../migrations/runs/agents.ts";
import { mayOweUnmarked, unmarkedFailures } from "../migrations/runs/compensations.ts";
import { firstCurrentLayout, upgraded } from "../migrations/runs/data.ts";
import { withUnknownLoops } from "../migrations/runs/loops.ts";
import { withDateForms } from "../migrations/runs/values.ts";
import { closedChannelOf, factsOf, workflowOf } from "./format/format.ts";
import { reopened } from "./format/repairs/owed.ts";
import type { Rollback } from "./format/repairs/rollback.ts";
import { runOf, type Batch, type DoneData, type JournalEntry, type PastEntry } from "./format/run.ts";
import type { Publisher, RunningData, StepNotes, StoredData } from "./format/run.ts";
import { withSpilledValues } from "./format/values/spill.ts";
import type { StreamValueOut } from "./format/values/streams.ts";

// These read old forms that only their caller has at hand, such as a decoded value or the selects of a state.
export { countsOfJournal, lacksMarks, owedBy } from "../migrations/runs/compensations.ts";
export { isPlaceOfGate, prioritySelect } from "../migrations/runs/gates.ts";
export { hasUnfinishedRepair, reasonsWithoutCode } from "../migrations/runs/leftovers.ts";
export { earlierSharedVar } from "../migrations/runs/step-vars.ts";
export { isUnmarkedTask } from "../migrations/runs/tasks.ts";
export { sealedIn, withDates } from "../migrations/runs/values.ts";

// ---------------------------------------------------------------------------------------------------------------- data

/**
 * Puts a stored run together: its data, its journal, and the large values that were spilled into the journal.
 * @param stateJournal the decoded journal of the state. It is needed only if the run has its journal there
 */
export function readRun(stored: StoredData, stateJournal: readonly JournalEntry[] = []): RunningData {
  const data = readData(stored);
  return factsOf(stored).isApart ? withUnknownLoops(withSpilledValues({ ...data, journal: stateJournal })) : data;
}

/** Reads only the `Data` of a run. The journal of the result is empty if the run stores its journal apart. */
export function readData(stored: StoredData): RunningData {
  return withUnknownLoops({ journal: [], ...inStoredForm(stored), process: workflowOf(stored) });
}

/** The data in the form that `writeRun` gives. Call it before you read or change fields of stored data. */
export function inStoredForm(stored: StoredData): StoredData {
  return stored.slct >= firstCurrentLayout ? stored : upgraded(stored);
}

// ---------------------------------------------------------------------------------------------------------- ended runs

/**
 * The run that a retry continues, if the end has kept it. The field `ran` has a run that may only finish its
 * compensations.
 */
export function retriedRun(done: DoneData): DoneData["run"] {
  const mayOwe = done.owed ? !done.owed.isFinal : mayOweUnmarked(done);
  return mayOwe ? runOf(done) : done.run;
}

/**
 * Plans the retry of a failed compensation. The journal stays as it is until a worker applies {@link reopened}.
 * @param data the run with its whole journal
 * @returns undefined if the run has no failed compensation
 */
export function planCompensation(data: RunningData, done: DoneData): Rollback | undefined {
  const { journal, loops = {} } = data;
  const unmarked = mayOweUnmarked(done) ? unmarkedFailures(journal, done) : undefined;
  if (!done.owed && !unmarked) return undefined;
  const removed = unmarked ?? reopened(data).removed;
  const awaited = removed.flatMap((entry) => closedChannelOf(entry) ?? []);
  return { journal, loops, at: journal.length, removed, awaited, calls: [], unkept: [] };
}

// ------------------------------------------------------------------------------------------------------------- streams

/**
 * The values of a batch, as a response has them.
 *
 * @param first the offset of the batch's first value
 */
export function valuesIn(batch: Batch, first: number, Run: string): StreamValueOut[] {
  let step: Publisher = { op: "", name: "" };
  return batch.map(([stored, Attempt, dates, by], at) => {
    step = by ?? step;
    const Value = withDateForms(stored, dates);
    const more = by?.voids && { Voids: by.voids };
    return { Offset: first + at, Value, Step: step.op, StepName: step.name, Attempt, Run, ...more };
  });
}

// ------------------------------------------------------------------------------------------------------ notes of steps

/** The notes are empty unless the entry belongs to a step that has a result. */
export function readStepNotes(entry: PastEntry): StepNotes {
  if (!("value" in entry)) return {};
  return hasStepNotes(entry) || !isAgentLabel(entry.is) ? entry : agentNotes(entry.is, entry.value);
}

/** The step with which workflow code in Python publishes a value. */
const publishLabel = "step slct.publish";

/** Whether the entry is a hidden step that only publishes or serves an agent itself, such as `~ui`. */
export function isInternalStep(entry: PastEntry): boolean {
  return (entry.is === publishLabel || isHiddenAgentLabel(entry.is)) && readStepNotes(entry).hidden === true;
}

/**
 * The notes to store in the entry of a step with a result. If a user's step has a name that agents use, `hidden: false`
 * keeps migrations/runs/agents.ts from reading it as the step of an agent.
 */
export function writeStepNotes(label: string, notes?: StepNotes): StepNotes | undefined {
  return (notes && hasStepNotes(notes)) || !isAgentLabel(label) ? notes : { hidden: false };
}

function hasStepNotes({ hidden, summary, counts }: StepNotes): boolean {
  return (hidden ?? summary ?? counts) !== undefined;
}
