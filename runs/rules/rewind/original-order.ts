/**
 * Finds the order in which the entries of failed iterations and of parallel work were made.
 *
 * A rewind restores a failed iteration at the end of its loop, which is behind the parallel work that had followed its
 * entries. Their notes tell the original order: see sdk/interpreter/iteration-order.ts.
 */
import { errorOf } from "../../format/format.js";
import { follows } from "../../format/operation.js";
import type { Rollback } from "../../format/rollback.js";
import type { JournalEntry, LoopFrame } from "../../format/run.js";

export function originalOrderOf(entries: readonly JournalEntry[]): readonly JournalEntry[] {
  if (entries.every(({ precedes }) => precedes === undefined)) return entries;
  const moved = reordered(entries);
  return keepsIterations(moved, entries) ? moved : entries;
}

/** The entries that stay and those that are removed. The removed failures are left out, because no note names them. */
export function beforeRollback({ journal, removed }: Rollback): readonly JournalEntry[] {
  return originalOrderOf([...journal, ...removed.filter((entry) => !errorOf(entry))]);
}

/**
 * The frames for a journal that keeps only some of its entries. A first turn that has followed a removed entry then
 * follows the last one before it that stays. A replay would otherwise set the variables back behind later work.
 *
 * @param entries all entries in their original order
 */
export function withFirstTurnsIn(
  loops: Readonly<Record<string, LoopFrame>>,
  entries: readonly JournalEntry[],
  staying: readonly JournalEntry[],
): Record<string, LoopFrame> {
  const moves = earlierStaying(entries, new Set(staying));
  const frames = Object.entries(loops).map(([op, frame]) => {
    const { firstTurn } = frame;
    const after = firstTurn && (moves.get(firstTurn.afterFailed ?? "") ?? moves.get(firstTurn.after));
    return [op, firstTurn && after ? { ...frame, firstTurn: { ...firstTurn, after } } : frame] as const;
  });
  return Object.fromEntries(frames);
}

/** For each removed entry that a staying one follows, the last staying entry before it. Both are named by their operations. */
function earlierStaying(entries: readonly JournalEntry[], staying: ReadonlySet<JournalEntry>): Map<string, string> {
  const end = entries.findLastIndex((entry) => staying.has(entry)) + 1;
  const moves = new Map<string, string>();
  let last = "";
  for (const entry of entries.slice(0, end)) {
    if (staying.has(entry)) last = entry.op;
    else moves.set(entry.op, last);
  }
  return moves;
}

/** Builds the journal from its end, and puts in front of each entry those that name it as their follower. */
function reordered(entries: readonly JournalEntry[]): JournalEntry[] {
  const followerOf = followersIn(entries);
  const pending = entries.filter(({ precedes }) => precedes === undefined);
  const leaders = new Map<JournalEntry | undefined, JournalEntry[]>();
  for (const entry of entries) {
    if (entry.precedes === undefined) continue;
    const follower = followerOf(entry.precedes);
    leaders.set(follower, withLeader(leaders.get(follower) ?? [], entry));
  }
  pending.push(...(leaders.get(undefined) ?? []));
  const backwards: JournalEntry[] = [];
  for (let entry = pending.pop(); entry !== undefined; entry = pending.pop()) {
    backwards.push(entry);
    pending.push(...(leaders.get(entry) ?? []));
  }
  return backwards.reverse();
}

/**
 * A loop that is open again has no entry, so its first entry that does not move stands for it. Any other follower may
 * have left the journal, as the timer of a scope does in a retry. Its place is behind the last entry that names it.
 *
 * @returns a function that finds the follower with an operation. Undefined is the end of the journal
 */
function followersIn(entries: readonly JournalEntry[]): (op: string) => JournalEntry | undefined {
  const missing = entries.map(({ precedes }, at) => [precedes, entries[at + 1]] as const);
  const unmoved = entries.filter(({ precedes }) => precedes === undefined).reverse();
  const loops = unmoved.flatMap((entry) => loopsAround(entry.op).map((loop) => [loop, entry] as const));
  const followers = new Map([...missing, ...loops, ...entries.map((entry) => [entry.op, entry] as const)]);
  return (op) => followers.get(op);
}

/**
 * Of two entries with the same follower, the one whose loop has failed first is next to it, because the other one was
 * still in the journal then. An inner loop has failed before its outer one. Other loops are stored in that order.
 */
function withLeader(leaders: readonly JournalEntry[], entry: JournalEntry): JournalEntry[] {
  const around = loopsAround(entry.op);
  const isOuter = ({ op }: JournalEntry) => around.includes(loopsAround(op).at(-1) ?? "");
  return leaders.toSpliced(leaders.findLastIndex(isOuter) + 1, 0, entry);
}

/** The operations of the loops around this one, the outermost first. */
export function loopsAround(op: string): string[] {
  return Array.from(op.matchAll(/@/g), ({ index }) => op.slice(0, index));
}

/**
 * A follower may be missing, or an earlier repair may have given its name to other work. Still, no entry may overtake one
 * of its own loop, or one with which an outer loop has led to it.
 */
function keepsIterations(moved: readonly JournalEntry[], entries: readonly JournalEntry[]): boolean {
  const positions = new Map(moved.map((entry, at) => [entry, at]));
  const positionOf = (entry: JournalEntry | undefined) => (entry && positions.get(entry)) ?? -1;
  const byLoop = new Map<string | undefined, JournalEntry[]>();
  for (const entry of entries) {
    const loops = loopsAround(entry.op);
    const own = byLoop.get(loops.at(-1)) ?? [];
    const ofOuterLoops = own.length > 0 ? [] : loops.flatMap((loop) => byLoop.get(loop) ?? []);
    const earlier = own.at(-1) ?? ofOuterLoops.findLast(({ op }) => follows(entry.op, op));
    if (positionOf(entry) <= positionOf(earlier)) return false;
    own.push(entry);
    byLoop.set(loops.at(-1), own);
  }
  return true;
}
