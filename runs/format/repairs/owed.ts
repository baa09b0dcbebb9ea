/**
 * Failed compensations, which stored data calls `owed`. A retry of a run with a failed compensation finishes that
 * compensation, and does nothing else.
 *
 * Each failed compensation leaves a mark in the journal. The retry removes the failure and flags the mark, and a worker
 * then replays up to that mark and continues the compensation.
 */
import { errorOf, readAs, sharedLength } from "../format.ts";
import { parseLabel } from "../operation.ts";
import type { Rollback } from "./rollback.ts";
import { marks, type JournalEntry, type LoopFrame, type Owed } from "../run.ts";
import type { RunningData, WrittenError } from "../run.ts";

/** The entry for a compensation that has failed. */
export type OwedMark = JournalEntry & {
  readonly did: WrittenError;
  /** The operations in which the compensation had failed, or for which it still waited. */
  readonly causes: readonly string[];
  /** How many operations each scope around the compensation had made, by the path of the scope. */
  readonly counts: { readonly [path: string]: number };
  /** A retry has removed the failure. */
  readonly again?: true;
};

/** In the error message of a run, this text stands before the error of each failed compensation. */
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

/**
 * A wait can fail a compensation without an error of its own, as the timer of a scope does. This gives such waits, and
 * the steps that they have aborted. A cause after the mark was still open at the failure, so it is none of them.
 */
function failedWaitsOf(mark: OwedMark, journal: readonly JournalEntry[]): JournalEntry[] {
  const before = journal.slice(0, journal.indexOf(mark));
  const isFailedWait = (entry: JournalEntry) =>
    mark.causes.includes(entry.op) && readAs(entry, "wait") !== undefined && !errorOf(entry);
  const first = before.findIndex(isFailedWait);
  if (first < 0) return [];
  return before.slice(first).filter((entry) => isFailedWait(entry) || readAs(entry, "step")?.error);
}

/** Whether a retry removes this cause. A request has the channel that it makes as a cause, and gets a new reply with it. */
function isRepeatable(entry: JournalEntry): boolean {
  const effect = readAs(entry, "effect");
  if (effect === undefined) return errorOf(entry) !== undefined;
  return effect.refusal !== undefined || parseLabel(entry.is)?.kind === "make";
}

/** Removes the failures of the compensations from the journal, and sets `again` on their marks. */
export function reopened(data: RunningData): Pick<Rollback, "journal" | "loops" | "at" | "removed"> {
  const isOpen = (entry: JournalEntry): entry is OwedMark => isOwedMark(entry) && !entry.again;
  const causes = new Set(data.journal.filter(isOpen).flatMap((mark) => mark.causes));
  const loops: Record<string, LoopFrame> = { ...data.loops };
  const removed: JournalEntry[] = [];
  const failedWaits = new Set(data.journal.filter(isOpen).flatMap((mark) => failedWaitsOf(mark, data.journal)));
  const whatStays = (entry: JournalEntry): readonly JournalEntry[] => {
    if (isOwedMark(entry)) return [entry.again ? entry : ({ ...entry, again: true } as OwedMark)];
    const hasFailed = failedWaits.has(entry) || (causes.has(entry.op) && isRepeatable(entry));
    if (!hasFailed) return [entry];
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
