/**
 * Keeps the order of a failed iteration and of the parallel work, because entries store the values of variables.
 *
 * A failed loop keeps the entries of its last iteration within its end. A repair restores them at that place, which is
 * behind parallel work that had followed them. A replay would then lose a change of a shared variable, or make it twice.
 */
import { errorOf, isOperation, readAs } from "../../runs/format/format.js";
import type { JournalEntry, LoopFrame, RunningData } from "../../runs/format/run.js";
import { originalOrderOf } from "../../runs/rules/rewind/original-order.js";
import type { Run } from "./run.js";

/**
 * Notes the next entry in each entry of a failed iteration that parallel work has followed. Failures do not count,
 * because a retry removes them.
 * @param all the whole journal, which has these entries too
 */
export function withFollowers(own: readonly JournalEntry[], all: readonly JournalEntry[]): JournalEntry[] {
  const missing = new Set(own);
  const noted: JournalEntry[] = [];
  let precedes: string | undefined;
  for (let at = all.length - 1; missing.size > 0; at--) {
    const entry = all[at] as JournalEntry;
    const isOwn = missing.delete(entry);
    if (isOwn) noted.push(precedes === undefined ? entry : { ...entry, precedes });
    const isAtEnd = isOwn && precedes === undefined;
    if (!isAtEnd && keepsPlace(entry)) precedes = entry.op;
  }
  return noted.reverse();
}

/** Whether a retry keeps this entry. A failed loop leaves its place to its entries that nothing has followed. */
function keepsPlace(entry: JournalEntry): boolean {
  const inside = readAs(entry, "loop")?.failedIteration?.journal;
  if (inside) return inside.some((one) => one.precedes === undefined && keepsPlace(one));
  return isOperation(entry.op) && !errorOf(entry);
}

/** Lets the parallel loops remember that their iterations began within the failed one. Call it before its entries leave. */
export function noteFirstTurnsIn({ durable: { loops } }: Run, prefix: string): void {
  for (const [loop, frame] of loops) {
    const { firstTurn } = frame;
    if (loop.startsWith(prefix) || !firstTurn?.after.startsWith(prefix) || firstTurn.afterFailed) continue;
    loops.set(loop, { ...frame, firstTurn: { ...firstTurn, afterFailed: firstTurn.after } });
  }
}

/** Moves the entries that a repair has restored in front of the work that had followed them. */
export function inOriginalOrder(given: RunningData): RunningData {
  const frames = Object.entries(given.loops ?? {}).map(([op, frame]) => [op, withFirstTurn(frame, given)] as const);
  const data = frames.length > 0 ? { ...given, loops: Object.fromEntries(frames) } : given;
  if (data.journal.every(({ precedes }) => precedes === undefined)) return data;
  const journal = originalOrderOf(data.journal);
  // An entry that has come before one that stays cannot have followed from the failure either.
  const staying = new Set(data.journal.slice(0, data.gaps?.at));
  const gaps = data.gaps && { gaps: { ...data.gaps, at: journal.findLastIndex((entry) => staying.has(entry)) + 1 } };
  return { ...data, ...gaps, journal: journal.map(withoutFollower) };
}

function withFirstTurn(frame: LoopFrame, { journal }: RunningData): LoopFrame {
  if (frame.firstTurn?.afterFailed === undefined) return frame;
  const { afterFailed, ...firstTurn } = frame.firstTurn;
  const isBack = journal.some(({ op }) => op === afterFailed);
  return { ...frame, firstTurn: isBack ? { ...firstTurn, after: afterFailed } : firstTurn };
}

function withoutFollower(entry: JournalEntry): JournalEntry {
  const { precedes, ...rest } = entry;
  return precedes === undefined ? entry : rest;
}
