/**
 * Finds the children with IDs from the code that a compensation may reverse, because a rewind must not reuse their results.
 *
 * The code does not say what a compensation reverses, but it registers one next to that work. So a `p.defer` belongs to
 * the result before it. If there is none, or if that result has had its `p.defer`, it belongs to the starts that follow.
 */
import { resultOwner } from "../../protocol/frozen/names.js";
import { closedChannelOf, errorOf } from "../../runs/format/format.js";
import { startSelect, type JournalEntry } from "../../runs/format/run.js";
import { hasOwnId } from "../../runs/rules/rewind/values.js";
import type { Run } from "./run.js";

/** The code has registered a compensation. */
export function noteDefer({ code: { given }, data, ending, journal }: Run): void {
  ending.hasDeferred = true;
  const id = given && resultOwner(closedChannelOf(given));
  const start = id === undefined ? undefined : journal.entries.findLast(({ child }) => child === id);
  if (id !== undefined && start && hasOwnId(data.seed, start)) ending.compensatedChildren.add(id);
  const hasNoResult = given === undefined || given.op === startSelect || errorOf(given) !== undefined;
  if (hasNoResult || (id !== undefined && ending.deferredAhead.children.has(id))) ending.deferredAhead.turn = { given };
}

/** The code has got the entry of an effect, which may be the start of a child. */
export function noteStart({ code, data, ending }: Run, entry: JournalEntry): void {
  const { turn, children } = ending.deferredAhead;
  if (entry.child === undefined || turn === undefined || turn.given !== code.given) return;
  children.add(entry.child);
  if (hasOwnId(data.seed, entry)) ending.compensatedChildren.add(entry.child);
}
