/**
 * Lets a replay spare the same selects from an interruption as the first execution has.
 *
 * An interruption spares a select whose result has arrived, and a replay sees that by the entry of this result. But the
 * scope of the select may end before the code gets the result. The replay would then interrupt the select, so the code
 * would take another path, and a compensation could get another idempotency key. So the entry in whose turn the code
 * leaves such a select names it in `sparedSelects`.
 */
import type { JournalEntry } from "../../../runs/format/run.ts";
import { amendEntry } from "../changes.ts";
import type { Open } from "../open.ts";
import type { Run } from "../run.ts";

/** For each journal: the position of the last entry that names a select, by the operation of that select. */
const positions = new WeakMap<readonly JournalEntry[], ReadonlyMap<string, number>>();

/** Whether an interruption must leave this select alone, because the code was about to get its result. */
export function spares(run: Run, open: Open): boolean {
  if (run.journal.get(open.op) !== undefined) return true;
  if (!run.selects.arrived.has(open.op)) return isNamedAhead(run, open.op);
  if (open.kind === "select") open.isSpared = true;
  return true;
}

/**
 * Records that an interruption has spared this select. Call it when the code no longer waits for the select, and has
 * not got its result.
 */
export function noteSpared(run: Run, open: Open): void {
  if (open.kind !== "select" || !open.isSpared || run.isReplay || run.code.given === undefined) return;
  // A loop may have ended in this turn. Its entry then stands for those of its iteration, which have left the journal.
  const entry = run.journal.get(run.code.given.op) ?? run.journal.entries.at(-1);
  if (entry !== undefined) amendEntry(run, { ...entry, sparedSelects: [...(entry.sparedSelects ?? []), open.op] });
}

/** An entry that the replay has passed does not count, because a retry may have opened the select again. */
function isNamedAhead({ isReplay, code, origin }: Run, op: string): boolean {
  const [next] = code.agenda;
  if (!isReplay || next?.kind !== "replay") return false;
  return (positionsIn(origin.data.journal).get(op) ?? -1) >= Math.max(next.at - 1, 0);
}

function positionsIn(journal: readonly JournalEntry[]): ReadonlyMap<string, number> {
  const known = positions.get(journal);
  if (known !== undefined) return known;
  const found = new Map(journal.flatMap(({ sparedSelects = [] }, at) => sparedSelects.map((op) => [op, at] as const)));
  positions.set(journal, found);
  return found;
}
