/**
 * A loop stores the bug of its body as its end, so a replay would throw that bug again without calling the corrected
 * body. These functions lead the run back into the iteration that has thrown it.
 */
import { readAs } from "../../runs/format/format.js";
import type { JournalEntry, RunningData } from "../../runs/format/run.js";
import { hasNewKeys } from "./since.js";

/** The data in which this loop is open again. Undefined if the loop has not kept its failed iteration. */
export function inFailedIteration(data: RunningData, loop: JournalEntry): RunningData | undefined {
  const iteration = readAs(loop, "loop")?.failedIteration;
  if (iteration?.loops === undefined) return undefined;
  const at = data.journal.indexOf(loop);
  const journal = data.journal.toSpliced(at, 1, ...iteration.journal);
  const loops = { ...data.loops, [loop.op]: iteration.frame, ...iteration.loops };
  const gaps = data.gaps &&
    data.gaps.at > at && { gaps: { ...data.gaps, at: data.gaps.at + iteration.journal.length - 1 } };
  return { ...data, journal, loops, ...gaps };
}

/**
 * Removes the bug with which the journal ends after a reset to the first work of a `catch` or `finally`. Corrected
 * code would otherwise get that bug once more, and execute the work for it again.
 */
export function withoutLastBug(data: RunningData): RunningData {
  const last = data.journal.at(-1);
  const isResetAfterBug = data.threw && data.gaps !== undefined && hasNewKeys(data);
  if (last === undefined || !isResetAfterBug || !readAs(last, "loop")?.error?.bug) return data;
  const entered = inFailedIteration(data, last);
  return entered ? withoutLastBug(entered) : data;
}
