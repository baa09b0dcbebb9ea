/**
 * Workers up to 0.4.0 have not noted all that a repair must know. This file tells what is unknown in their runs.
 */
import { cancelSelect } from "../../../protocol/frozen/names.ts";
import { errorOf, readAs } from "../../format/format.ts";
import { hasFailedItem } from "../../format/maps.ts";
import { labelOf } from "../../format/operation.ts";
import { marks, type JournalEntry, type RunningData } from "../../format/run.ts";

/**
 * Whether the failure of a loop, a map or a scope, or the interruption of a map, may have aborted a step of which such a
 * worker has kept nothing. Its entries are those without `now`. A map or a scope may have no such entries, and then the end
 * of its run lacks `aborted` and `followed`. A scope leaves no entry of its own, so each branch counts as one.
 */
export function hasUnknownAborts(data: RunningData, hasEnded: boolean): boolean {
  const { journal, aborted, followed } = data;
  const isOldEnd = hasEnded && (aborted ?? followed) === undefined && journal.every(({ now }) => now === undefined);
  const isInBranch = ({ op }: JournalEntry) => op.includes(".");
  const hasFailedWithBranch = journal.some(isInBranch) && journal.some(({ op }) => op === marks.failed);
  if (isOldEnd && (hasFailedItem(data) || hasFailedWithBranch)) return true;
  const hasMap = journal.some(({ is }) => is === labelOf({ kind: "map" }));
  const isFailure = (entry: JournalEntry) =>
    entry.op === cancelSelect || (readAs(entry, "step", "wait") && errorOf(entry));
  const hasFailedMap = hasMap && journal.some(isFailure);
  // A retry removes the entry of a failed compensation, which may have been the only one of such a worker.
  if (hasFailedMap && !aborted?.length && data.retried?.isOwed) return true;
  const mayHaveAborted = (entry: JournalEntry) => {
    if (readAs(entry, "loop")?.failedIteration) return true;
    return readAs(entry, "step") && (hasFailedMap || (isInBranch(entry) && errorOf(entry)));
  };
  return journal.some((entry) => entry.now === undefined && mayHaveAborted(entry));
}

/** Such a worker notes no epoch, and no `now` either. */
export function hasUnknownEpoch({ now }: JournalEntry): boolean {
  return now === undefined;
}
