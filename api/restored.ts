/**
 * Tells programs that kept running that their cluster was restored from a backup.
 *
 * Each response has the header `Slct-Restore`. Workers also take a run for another one if its time of
 * creation differs, and so do the readers of a stream. So a restored cluster shows them a time that is later by a fraction of
 * a millisecond, and they drop what they remember. The records, and all other responses, keep the true time.
 */
import type { Restore } from "../select/restore.ts";
import type { StateDelivery } from "../select/outcome.ts";
import { isWorkflowRun } from "../select/states/run-state.ts";

/** A double as large as a time in milliseconds has 12 bits left for a fraction. */
const fractions = 4096;

export function restoreHeader({ mark, index }: Restore): string {
  return `${index}-${mark}`;
}

/** @param mark the mark of the restore. Without one, the time stays as it is */
export function markedTime(createdAtMs: number, mark: string | undefined): number {
  if (mark === undefined) return createdAtMs;
  const fraction = 1 + (Number.parseInt(mark.slice(0, 8), 16) % (fractions - 1));
  return createdAtMs + fraction / fractions;
}

/**
 * The delivery as a worker gets it. A run that was created after the restore keeps its time, because no worker
 * remembers it.
 */
export function forWorker(delivery: StateDelivery, restore: Restore | undefined): StateDelivery {
  const { state, data } = delivery;
  if (restore === undefined || state.createdAtMs > restore.atMs || !isWorkflowRun(state, data)) return delivery;
  return { ...delivery, state: { ...state, createdAtMs: markedTime(state.createdAtMs, restore.mark) } };
}
