/**
 * Epochs. What the code makes after the point of a rewind is new: its random numbers, and the IDs of its promises.
 *
 * They depend on the epoch of the turn, which is that of the result with which the turn began. Each entry notes it, so a replay
 * of the part that stays gives the old values. A replay begins in the middle of a loop, so an iteration notes its epoch too.
 */
import type { Epoch, JournalEntry } from "../../protocol/run.js";
import type { Run } from "./run.js";
import type { Scope } from "./scope.js";

/** The note for a result that the code gets for the first time. */
export function newEpochNote({ data: { retried } }: Run): Epoch {
  return noteOf(retried?.keys ?? 0);
}

/** The note for an iteration that begins, or a loop that ends, in this turn. */
export function turnEpochNote(run: Run, scope: Scope): Epoch {
  return noteOf(epochOf(run, scope));
}

function noteOf(epoch: number): Epoch {
  return epoch === 0 ? {} : { epoch };
}

/** To be called when a turn begins with this entry. */
export function enterEpoch(run: Run, { epoch = 0 }: JournalEntry): void {
  run.results += 1;
  run.epoch = epoch;
}

/** The epoch of what the code of this scope does now. */
export function epochOf(run: Run, scope: Scope): number {
  for (let around: Scope | undefined = scope; around?.inLoop; around = around.parent)
    if (around.begun?.results === run.results) return around.begun.epoch;
  return run.epoch;
}

/** As {@link epochOf}, for a value that depends on it. Workers up to 0.4 would make another one, so they must not get the run. */
export function useEpoch(run: Run, scope: Scope): number {
  const epoch = epochOf(run, scope);
  if (epoch === 0 || run.usesEpochs) return epoch;
  run.usesEpochs = true;
  // No step may begin with the value before that is stored.
  if (run.data.minRelease !== "0.5") run.unstored.hasOther = true;
  return epoch;
}
