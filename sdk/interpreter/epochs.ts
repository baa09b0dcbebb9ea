/**
 * Epochs. What the code makes after the point of a rewind is new: its random numbers, and the IDs of its promises.
 *
 * They depend on the epoch of the turn, which is that of the result with which the turn began. Each entry notes it, so a replay
 * of the part that stays gives the old values. A replay begins in the middle of a loop, so an iteration notes its epoch too.
 */
import type { Epoch, RunningData } from "../../runs/format/run.js";
import { excludeOlderWorkers } from "./changes.js";
import type { Definition, Run } from "./run.js";
import { begunNow, type Scope } from "./scope.js";

const firstEpoch: Epoch = {};

/** The note for a result that the code gets for the first time. */
export function newEpoch({ data: { retried }, origin }: Run): Epoch {
  if (!retried?.keys) return firstEpoch;
  return { epoch: retried.keys, ...(origin.workflow.ignoresEpochs && { keepsDraws: true }) };
}

/** The note of an entry or an iteration, without its other members. */
export function epochIn({ epoch, keepsDraws }: Epoch): Epoch {
  return epoch === undefined ? firstEpoch : { epoch, ...(keepsDraws && { keepsDraws }) };
}

/** To be called when a turn begins with this entry. */
export function enterEpoch(run: Run, entry: Epoch): void {
  run.code.resultCount += 1;
  run.code.epoch = epochIn(entry);
}

/** The epoch of what the code of this scope does now. */
export function epochOf(run: Run, scope: Scope): Epoch {
  return begunNow(run.code, scope)?.epoch ?? run.code.epoch;
}

/** The epoch for a value that depends on it. Workers up to 0.4 would make another one, so they must not get the run. */
export function useEpoch(run: Run, scope: Scope): number {
  const epoch = drawingEpoch(epochOf(run, scope));
  if (epoch > 0) excludeOlderWorkers(run);
  return epoch;
}

export function drawingEpoch({ epoch = 0, keepsDraws }: Epoch): number {
  return keepsDraws ? 0 : epoch;
}

/** Whether this code would draw other random numbers in its replay than the run has got. */
export function lacksEpochs({ ignoresEpochs }: Definition, { journal, loops = {} }: RunningData): boolean {
  return ignoresEpochs === true && [...journal, ...Object.values(loops)].some((one) => drawingEpoch(one) > 0);
}
