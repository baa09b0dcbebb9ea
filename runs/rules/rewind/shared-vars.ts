/**
 * Finds a variable in which a rewind could keep a change of the work that it repeats.
 *
 * A step or a loop stores the values of the variables that it has changed, with all that parallel work had added by then.
 * Nothing can take such a change out again.
 */
import { readAs } from "../../format/format.js";
import type { JournalEntry, VarPath } from "../../format/run.js";
import { droppedLoops, repeatedLoops } from "./dropped-work.js";
import { beforeRollback } from "./original-order.js";
import type { Rewind } from "./rewind.js";

/** The name of the first such variable. */
export function varChangedTwice(plan: Rewind): string | undefined {
  if (plan.way !== "repeat") return undefined;
  const { journal, removed, loops } = plan;
  const repeated = repeatedLoops(plan);
  const pointMs = (removed[0]?.t ?? Infinity) + (removed[0]?.ms ?? 0);
  for (const [op, frame] of droppedLoops(plan)) if ((frame.t ?? 0) > pointMs) repeated.set(op, frame);
  const loopBeganMs = earliestOf([
    ...removed.flatMap((entry) => (readAs(entry, "loop") ? { paths: storedBy(entry), at: entry.t ?? 0 } : [])),
    ...Object.entries(loops).flatMap(([op, { ownVars: paths = [], t: at = 0 }]) =>
      repeated.has(op) ? { paths, at } : [],
    ),
  ]);
  const holders = new Set(removed.map(({ varsIn }) => varsIn));
  const positions = new Map(beforeRollback(plan).map(({ op }, at) => [op, at]));
  const changedAt = earliestOf(
    removed.map((entry) => ({ paths: changedNextToLoop(entry, plan), at: positions.get(entry.op) ?? Infinity })),
  );
  // A step that is repeated still ran when the entry was made, or a loop that is repeated had begun by then.
  const inEntries = journal.flatMap((entry) => {
    const endMs = (entry.t ?? Number.MAX_VALUE) + (entry.ms ?? 0);
    return storedBy(entry).filter((path) => holders.has(entry.op) || (entry.seenVars && loopBeganMs(path) <= endMs));
  });
  // An entry of a failed iteration is stored behind the work that has followed it.
  const inFollowers = journal.flatMap((entry) =>
    storedBy(entry).filter((path) => changedAt(path) < (positions.get(entry.op) ?? -1)),
  );
  // The iteration of a loop that stays has begun after the change, or next to a loop that is repeated.
  const inFrames = Object.entries(loops).flatMap(([op, { ownVars = [], firstTurn }]) => {
    const began = positions.get(firstTurn?.afterFailed ?? "") ?? positions.get(firstTurn?.after ?? "") ?? -1;
    return repeated.has(op) ? [] : ownVars.filter((path) => changedAt(path) <= began || loopBeganMs(path) < Infinity);
  });
  return [...inEntries, ...inFollowers, ...inFrames][0]?.[0];
}

/**
 * The parts that may have changed in the turn of this entry, if a loop has run next to its code. The code of that loop
 * itself does not note its changes, so each of the loop's own parts counts.
 */
function changedNextToLoop(entry: JournalEntry, { loops }: Rewind): readonly VarPath[] {
  const { op, seenVars, precedes } = entry;
  if (seenVars) return [...storedBy(entry), ...(seenVars.written ?? [])];
  if (precedes === undefined || readAs(entry, "effect")) return [];
  return loops[op.slice(0, op.lastIndexOf("@"))]?.ownVars ?? [];
}

function storedBy(entry: JournalEntry): VarPath[] {
  return readAs(entry, "step", "loop")?.changedVars?.map(({ path }) => path) ?? [];
}

/** @returns for a part of the variables, the lowest `at` of a change within it or around it. Without any, that is Infinity */
function earliestOf(changes: readonly { paths: readonly VarPath[]; at: number }[]): (path: VarPath) => number {
  const keysOf = (path: VarPath) => path.map((_, last) => JSON.stringify(path.slice(0, last + 1)));
  const lowest = new Map<string, number>();
  for (const { paths, at } of changes)
    for (const key of paths.flatMap((path) => [`is ${JSON.stringify(path)}`, ...keysOf(path)]))
      lowest.set(key, Math.min(at, lowest.get(key) ?? Infinity));
  return (path) => {
    const keys = [JSON.stringify(path), ...keysOf(path).map((key) => `is ${key}`)];
    return Math.min(...keys.map((key) => lowest.get(key) ?? Infinity));
  };
}
