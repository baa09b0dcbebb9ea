/**
 * Keeps the order of a failed iteration and of the parallel work, because entries store the values of variables.
 *
 * A failed loop keeps the entries of its last iteration within its end. A repair restores them at that place, which is
 * behind parallel work that had followed them. A replay would then lose a change of a shared variable, or make it twice.
 */
import { errorOf, isOperation } from "../../runs/format/format.js";
import type { JournalEntry, LoopFrame, RunningData } from "../../runs/format/run.js";
import type { Run } from "./run.js";

/**
 * Notes for each entry of a failed iteration which work has followed it. Failures do not count, because a retry removes them.
 * @param all the whole journal, which has these entries too
 */
export function withFollowers(own: readonly JournalEntry[], all: readonly JournalEntry[]): JournalEntry[] {
  const missing = new Set(own);
  const noted: JournalEntry[] = [];
  let precedes: string | undefined;
  for (let at = all.length - 1; missing.size > 0; at--) {
    const entry = all[at] as JournalEntry;
    if (missing.delete(entry)) noted.push(precedes === undefined ? entry : { ...entry, precedes });
    else if (isOperation(entry.op) && !errorOf(entry)) precedes = entry.op;
  }
  return noted.reverse();
}

/** Lets the parallel loops remember that their iterations began within the failed one. Call it before its entries leave. */
export function noteFirstTurnsIn({ durable: { loops } }: Run, prefix: string): void {
  for (const [loop, frame] of loops) {
    const { firstTurn } = frame;
    if (loop.startsWith(prefix) || !firstTurn?.after.startsWith(prefix) || firstTurn.afterFailed) continue;
    loops.set(loop, { ...frame, firstTurn: { ...firstTurn, afterFailed: firstTurn.after } });
  }
}

/** Moves the entries that a repair has restored, and that stay, in front of the work that had followed them. */
export function inOriginalOrder(given: RunningData): RunningData {
  const frames = Object.entries(given.loops ?? {}).map(([op, frame]) => [op, withFirstTurn(frame, given)] as const);
  const data = frames.length > 0 ? { ...given, loops: Object.fromEntries(frames) } : given;
  if (data.journal.every(({ precedes }) => precedes === undefined)) return data;
  const at = data.gaps?.at ?? data.journal.length;
  const kept = data.journal.slice(0, at);
  const journal = [...(reordered(kept) ?? kept), ...data.journal.slice(at)];
  return { ...data, journal: journal.map(withoutFollower) };
}

function withFirstTurn(frame: LoopFrame, { journal }: RunningData): LoopFrame {
  if (frame.firstTurn?.afterFailed === undefined) return frame;
  const { afterFailed, ...firstTurn } = frame.firstTurn;
  const isBack = journal.some(({ op }) => op === afterFailed);
  return { ...frame, firstTurn: isBack ? { ...firstTurn, after: afterFailed } : firstTurn };
}

/** Undefined if an entry cannot move, because a later entry of its iteration must not overtake it. */
function reordered(entries: readonly JournalEntry[]): JournalEntry[] | undefined {
  const journal: JournalEntry[] = [];
  for (const entry of entries) {
    const { precedes } = entry;
    const at = precedes === undefined ? journal.length : journal.findLastIndex(({ op }) => op === precedes);
    if (at < 0) return undefined;
    journal.splice(at, 0, entry);
  }
  return journal;
}

function withoutFollower(entry: JournalEntry): JournalEntry {
  const { precedes, ...rest } = entry;
  return precedes === undefined ? entry : rest;
}
