/**
 * What earlier releases did differently. A replay must repeat it, or the code would take another way than it did.
 *
 * Each difference shows in what those workers have not written: see the table in runs/format/format.ts.
 */
import { marks } from "../../../runs/format/run.js";
import { isRecorded, type Run } from "../run.js";

/** 0.1.0 wrote no marks, and let the threads of a failed run go on while it was undone. */
export function hasLegacyCompensation(run: Run): boolean {
  return isRecorded(run) && run.journal.get(marks.failed) === undefined;
}

/** 0.1.0 stored what JSON makes of a value that is refused now. */
export function letsValuesPass(run: Run): boolean {
  return isRecorded(run) && !run.durable.hasRefusedValue;
}

/** Up to 0.2.0 the code got dates as text. The worker that begins a run decides it: see `RunningData.keepsDates`. */
export function keepsDates({ origin: { data } }: Run): boolean {
  return data.keepsDates ?? data.journal.length === 0;
}
