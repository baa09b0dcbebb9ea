/**
 * What the code makes after the point of a rewind must be new: its random numbers, and the IDs of its promises. So a
 * rewind with new keys begins a new epoch.
 *
 * These values depend on the epoch of the turn, which is the epoch of the result that began the turn. Each entry notes
 * it, so a replay of the part that stays gives the old values. A replay begins in the middle of a loop, so an iteration
 * notes its epoch too.
 */
import type { Epoch } from "../../../runs/format/run.ts";
import type { Run } from "../run.ts";
import { begunNow, type Scope } from "../scope.ts";

const firstEpoch: Epoch = {};

/** The epoch to note in a result that the code gets for the first time. */
export function newEpoch({ data: { retried } }: Run): Epoch {
  if (!retried?.keys) return firstEpoch;
  return { epoch: retried.keys };
}

/** The epoch that an entry or an iteration has noted, without its other fields. */
export function epochIn({ epoch, keepsDraws }: Epoch): Epoch {
  return epoch === undefined ? firstEpoch : { epoch, ...(keepsDraws && { keepsDraws }) };
}

/** Call this when a turn begins with the entry. */
export function enterEpoch(run: Run, entry: Epoch): void {
  run.code.resultCount += 1;
  run.code.epoch = epochIn(entry);
}

/** The epoch of what the code of this scope does now. */
export function epochOf(run: Run, scope: Scope): Epoch {
  return begunNow(run.code, scope)?.epoch ?? run.code.epoch;
}

/** The epoch for a value that the code of this scope draws now. */
export function useEpoch(run: Run, scope: Scope): number {
  return drawingEpoch(epochOf(run, scope));
}

export function drawingEpoch({ epoch = 0, keepsDraws }: Epoch): number {
  return keepsDraws ? 0 : epoch;
}
