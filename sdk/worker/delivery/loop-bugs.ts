/**
 * Up to release 0.5.0, a loop has stored the bug of its body as its end. A replay throws that bug again, and never calls
 * the corrected body. So a worker that meets such a bug opens the failed iteration again.
 */
import { readAs } from "../../../runs/format/format.ts";
import type { RunningData } from "../../../runs/format/run.ts";

/**
 * @param causes the operations whose errors the code has thrown as its bug
 * @returns undefined unless one of them is such a loop, and has kept its iteration
 */
export function withFailedIteration(data: RunningData, causes: readonly string[]): RunningData | undefined {
  const at = data.journal.findIndex((entry) => causes.includes(entry.op) && readAs(entry, "loop")?.error?.bug);
  const loop = data.journal[at];
  const iteration = readAs(loop, "loop")?.failedIteration;
  if (loop === undefined || iteration?.loops === undefined) return undefined;
  const journal = data.journal.toSpliced(at, 1, ...iteration.journal);
  const loops = { ...data.loops, [loop.op]: iteration.frame, ...iteration.loops };
  const opened: RunningData = { ...data, journal, loops, threw: true };
  return withFailedIteration(opened, iteration.causes ?? []) ?? opened;
}
