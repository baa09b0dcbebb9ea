/**
 * What the workers of earlier releases did differently. A replay must repeat it, or the code would take another path
 * than it did.
 *
 * Each difference shows in what those workers have not written: see the table in runs/format/format.ts.
 */
import { readAs } from "../../../runs/format/format.js";
import { marks, type JournalEntry, type Received } from "../../../runs/format/run.js";
import { isUnnoted, tracesInPast } from "../../../runs/rules/earlier/unnoted-work.js";
import { receivedByLoops } from "../../../runs/rules/rewind/values.js";
import { isRecorded, type Run } from "../run.js";

/** Release 0.1.0 wrote no marks, and let the branches of a failed run continue during its compensations. */
export function hasLegacyCompensation(run: Run): boolean {
  return isRecorded(run) && run.journal.get(marks.failed) === undefined;
}

/** Release 0.1.0 stored whatever JSON makes of a value that is refused today. */
export function letsValuesPass(run: Run): boolean {
  return isRecorded(run) && !run.durable.hasRefusedValue;
}

/**
 * Up to release 0.2.0, the code got dates as strings. The worker that begins a run decides this: see
 * `RunningData.keepsDates`.
 */
export function keepsDates({ origin: { data } }: Run): boolean {
  return data.keepsDates ?? data.journal.length === 0;
}

/**
 * Up to release 0.4.0, workers did not note which case of a select had won against an overdue timer. Such a worker may
 * have begun a step after the other choice, without a commit. Then today's worker must make the same choice.
 */
export function mayHaveChosenOtherCase(run: Run): boolean {
  return run.code.mayHaveBegun.steps.size > 0;
}

/**
 * Up to release 0.4.0, a receive that had lost a race stayed open. It may have a result that the code is to get.
 * @param next the operation under which the receive would wait again
 */
export function wasLeftOpen(run: Run, op: string, next: string): boolean {
  const { registered } = run.selects;
  if (!run.isReplay || !registered.has(op)) return false;
  const isKept = run.durable.takeover.received.some(({ Select }) => Select === op);
  const waitsAgain = registered.has(next) || run.journal.get(next) !== undefined;
  return !isKept && !waitsAgain;
}

/**
 * Up to release 0.4.0, an iteration did not note its time. The code saw the time of the last select, and only the
 * timeline still has the selects of finished iterations.
 */
export function lastSelectMs(run: Run, loop: string): number {
  let lastMs = 0;
  for (const entry of run.notes.past?.entries ?? [])
    if (entry.op.startsWith(`${loop}@`)) lastMs = Math.max(lastMs, readAs(entry, "wait")?.firedAt ?? 0);
  return lastMs;
}

/**
 * Up to release 0.4.0, a loop did not note the signals and promises of its finished iterations. The signals must count as
 * lost, or a rewind would take the signals of later iterations for all of them.
 */
export function unnotedValues(run: Run, loop: string): Received {
  const { id, data, registered } = run.origin;
  const selects = Array.from(registered, ([op, is]) => ({ op, is }));
  return tracesInPast(id, run.notes.past, loop, [...data.journal, ...selects]);
}

/** The same for the loops among these entries that such a worker has ended. */
export function unnotedInLoops(run: Run, entries: readonly JournalEntry[]): Received[] {
  return receivedByLoops(entries).flatMap(([loop, notes]) => (isUnnoted(notes) ? unnotedValues(run, loop) : []));
}

/**
 * Up to release 0.3.0, a failed compensation left no mark. A replay adds it, before the entries that are still to come.
 * @returns the first of those entries, or undefined after the replay
 */
export function entryAfterMark(run: Run): JournalEntry | undefined {
  const [next] = run.code.agenda;
  return next?.kind === "replay" ? run.origin.data.journal[next.at] : undefined;
}
