/**
 * A run whose compensation has failed still owes it. A retry of such a run finishes the compensation, and does nothing else.
 *
 * This file decides what that retry changes in the journal. sdk/interpreter/compensation.ts says how a worker goes on from there.
 */
import { errorOf, readAs, closedChannelOf, sharedLength } from "./format.js";
import type { Rollback } from "./rollback.js";
import { marks, runOf, type DoneData, type JournalEntry, type LoopFrame, type Owed } from "./run.js";
import type { RunningData, WrittenError } from "./run.js";

/** The entry for a compensation that has failed. */
export type OwedMark = JournalEntry & {
  readonly did: WrittenError;
  /** The operations that it had failed in, or still waited for. */
  readonly causes: readonly string[];
  /** The number of operations so far in the scopes around it, by path. */
  readonly counts: { readonly [path: string]: number };
  /** A retry has removed the failure. */
  readonly again?: true;
};

/** In the message of the run, this stands before the error of each failed compensation. */
export const compensatingText = "; undoing it: ";

export function owedMark(slot: number): string {
  return `${marks.undo}.${slot}`;
}

export function isOwedMark(entry: JournalEntry): entry is OwedMark {
  return entry.op.startsWith(`${marks.undo}.`);
}

export function owedAt({ did: error }: OwedMark): Owed {
  return { error };
}

/** Of a run that a worker up to 0.3 has ended, this knows only what the journal in its data shows. */
export function owedBy(done: DoneData): Owed | undefined {
  if (!mayOweUnmarked(done)) return done.owed || undefined;
  const [entry] = unmarkedFailures(runOf(done)?.journal ?? [], errorIn(done));
  return entry && { error: errorOf(entry) as WrittenError, op: entry.op, is: entry.is };
}

/** What a retry continues, if the run has kept that. A run in `ran` can only finish its compensations. */
export function retriedRun(done: DoneData): DoneData["run"] {
  const mayOwe = done.owed ? !done.owed.isFinal : mayOweUnmarked(done);
  return mayOwe ? runOf(done) : done.run;
}

/** Workers up to 0.3 wrote no marks. Only the message of the run tells that a compensation has failed. */
function mayOweUnmarked(done: DoneData): boolean {
  return done.owed === undefined && errorIn(done).message.includes(compensatingText);
}

function errorIn({ result }: DoneData): WrittenError {
  return "error" in result ? result.error : { message: "" };
}

/** The entries whose errors have probably ended a compensation. */
function unmarkedFailures(journal: readonly JournalEntry[], error: WrittenError): readonly JournalEntry[] {
  const failed = compensatingIn(journal, error)?.filter(errorOf) ?? [];
  const named = failed.filter((entry) => error.message.includes(compensatingText + errorOf(entry)?.message));
  return named.length > 0 ? named : failed;
}

/** The entries of the compensations. Undefined if there were none, or if the message of the run is that of a child. */
function compensatingIn(
  journal: readonly JournalEntry[],
  { message }: WrittenError,
): readonly JournalEntry[] | undefined {
  const at = journal.findIndex(({ op }) => op === marks.undo);
  const isInherited = journal.slice(0, at).some((entry) => errorOf(entry)?.message === message);
  return at < 0 || isInherited ? undefined : journal.slice(at);
}

/**
 * What a retry repeats. The journal stays as it is, until a worker applies {@link reopened}.
 * @param data with the whole journal. @returns undefined if the run owes nothing
 */
export function planCompensation(data: RunningData, done: DoneData): Rollback | undefined {
  const { journal, loops = {} } = data;
  const isUnmarked = mayOweUnmarked(done) && compensatingIn(journal, errorIn(done)) !== undefined;
  if (!done.owed && !isUnmarked) return undefined;
  const removed = isUnmarked ? unmarkedFailures(journal, errorIn(done)) : reopened(data).removed;
  const awaited = removed.flatMap((entry) => closedChannelOf(entry) ?? []);
  return { journal, loops, at: journal.length, removed, awaited, calls: [], unkept: [] };
}

/** The journal without the failures of its compensations, and with their marks flagged. */
export function reopened(data: RunningData): Pick<Rollback, "journal" | "loops" | "at" | "removed"> {
  const isOpen = (entry: JournalEntry): entry is OwedMark => isOwedMark(entry) && !entry.again;
  const causes = new Set(data.journal.filter(isOpen).flatMap((mark) => mark.causes));
  const loops: Record<string, LoopFrame> = { ...data.loops };
  const removed: JournalEntry[] = [];
  const whatStays = (entry: JournalEntry): readonly JournalEntry[] => {
    if (isOwedMark(entry)) return [entry.again ? entry : ({ ...entry, again: true } as OwedMark)];
    if (!causes.has(entry.op) || !errorOf(entry)) return [entry];
    const iteration = readAs(entry, "loop")?.failedIteration;
    if (iteration === undefined) {
      removed.push(entry);
      return [];
    }
    // A loop continues in the iteration in which it has failed.
    const { frame, journal, causes: inner = journal.filter(errorOf).map(({ op }) => op) } = iteration;
    Object.assign(loops, { [entry.op]: frame }, iteration.loops);
    for (const op of inner) causes.add(op);
    return journal.flatMap(whatStays);
  };
  const journal = data.journal.flatMap(whatStays);
  return { journal, loops, at: sharedLength(data.journal, journal), removed };
}
