/**
 * The record of the operations that code has asked for while its bug was passing through a `catch` or a `finally`.
 *
 * Corrected code cannot tell where the bug was. A new step in a `try` looks exactly like the step that the bug has
 * prevented. So the worker that meets the bug makes this record, and a resume drops only a way out that begins in it.
 * workflow/tracing.ts makes it for TypeScript, and a worker in another language reports it with its bug.
 */
import { withEnded, withGiven } from "./refusals.js";
import { moveOf } from "./since.js";
import type { Origin, Run } from "./run.js";

/** The most operations in the record. A run with more stays paused if its resume needs the others. */
const opsMax = 5000;

export function noteWayOut(run: Run, ops: readonly string[] | undefined): void {
  run.code.wayOut = ops?.slice(0, opsMax);
}

/** The origin for a replay in which the code gets exactly the entries that have led to its bug. */
export function originOfBug(
  run: Run,
): Pick<Origin, "data" | "vars" | "registered"> & Partial<Omit<Origin, "workflow">> {
  const { data, added } = withGiven(run, withEnded(run));
  return {
    ...run.stored,
    data: { ...data, journal: [...data.journal, ...added], partial: { selects: [] } },
    migrating: undefined,
    move: moveOf(run),
    mayHaveBegun: undefined,
  };
}
