/**
 * Up to release 0.3.0, a failed compensation left no mark in the journal. A retry needs one replay to add the marks.
 */
import { isOwedMark } from "../../../runs/format/owed.js";
import type { RunningData } from "../../../runs/format/run.js";

/** A run that has ended with broken code has `partial`. It needs no marks, because its compensations have not begun. */
export function lacksMarks({ journal, partial }: RunningData): boolean {
  return !journal.some(isOwedMark) && partial === undefined;
}
