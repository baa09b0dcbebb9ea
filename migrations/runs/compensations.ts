/**
 * Finds the failed compensations of runs that workers of 0.1.0 to 0.3.0 have ended. These workers wrote no mark for a
 * failed compensation, so only the error message of the run tells that one has failed.
 */
import { errorOf, readAs } from "../../runs/format/format.ts";
import { marks, runOf, type DoneData, type JournalEntry, type Owed } from "../../runs/format/run.ts";
import type { RunningData, WrittenError } from "../../runs/format/run.ts";

/** These workers put this text before the error of each failed compensation. */
const separator = "; undoing it: ";

/**
 * The first failed compensation of an ended run. If its worker wrote no marks, this finds a failure only in a journal
 * that is part of `Data`.
 */
export function owedBy(done: DoneData): Owed | undefined {
  if (!mayOweUnmarked(done)) return done.owed || undefined;
  const [entry] = unmarkedFailures(runOf(done)?.journal ?? [], done) ?? [];
  return entry && { error: errorOf(entry) as WrittenError, op: entry.op, is: entry.is };
}

/** Whether the run's message says that a compensation has failed, and its worker has stored nothing else about that. */
export function mayOweUnmarked(done: DoneData): boolean {
  return done.owed === undefined && messageOf(done).includes(separator);
}

/**
 * The entries whose errors have probably ended a compensation.
 *
 * @returns undefined if the run has had no compensations, or has only inherited its message from a child
 */
export function unmarkedFailures(
  journal: readonly JournalEntry[],
  done: DoneData,
): readonly JournalEntry[] | undefined {
  const message = messageOf(done);
  const at = journal.findIndex(({ op }) => op === marks.undo);
  const isInherited = journal.slice(0, at).some((entry) => errorOf(entry)?.message === message);
  if (at < 0 || isInherited) return undefined;
  const failed = journal.slice(at).filter(errorOf);
  const named = failed.filter((entry) => message.includes(separator + errorOf(entry)?.message));
  return named.length > 0 ? named : failed;
}

function messageOf({ result }: DoneData): string {
  return "error" in result ? result.error.message : "";
}

/**
 * Whether the retry of a failed compensation needs one replay to add the marks. A run that has ended with broken code
 * has `partial`, and needs none, because its compensations have not begun.
 */
export function lacksMarks({ journal, partial }: RunningData): boolean {
  return !journal.some(({ op }) => op.startsWith(`${marks.undo}.`)) && partial === undefined;
}

/**
 * Up to 0.5.0, the mark `undo` has no `opCounts`. The first recorded operation of a compensation in each scope tells them.
 * That is wrong if an operation without an entry came first, and the replay then does not fit.
 */
export function countsOfJournal(journal: readonly JournalEntry[]): JournalEntry["opCounts"] {
  const at = journal.findIndex(({ op }) => op === marks.undo);
  if (at < 0) return undefined;
  const counts: Record<string, number> = {};
  // A retry has removed the failures that the marks of compensations name.
  for (const op of journal.slice(at).flatMap((entry) => readAs(entry, "mark")?.causes ?? entry.op)) {
    const parts = op.split(".");
    for (const [depth, part] of parts.entries()) {
      const path = parts.slice(0, depth).join(".");
      const count = Number.parseInt(part) - 1;
      if (count >= 0) counts[path] = Math.min(counts[path] ?? count, count);
    }
  }
  return counts;
}
