/**
 * What the workers of earlier releases did differently. A replay must repeat it, or the code would take another path
 * than it did.
 *
 * Each difference shows in what those workers have not written: see the table in runs/format/format.ts.
 */
import { marks } from "../../../runs/format/run.js";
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
