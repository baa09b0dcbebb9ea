/**
 * Finds the children that a compensation may reverse. A rewind must not reuse their results, or those of the runs below
 * them, which happens if the code has chosen their IDs.
 *
 * The code does not say what a compensation reverses, but it registers one next to that work. So a `p.defer` belongs to
 * the result before it. If there is none, or if that result has had its `p.defer`, it belongs to the starts that follow.
 */
import { resultOwner } from "../../protocol/frozen/names.js";
import { isMessage } from "../../protocol/names.js";
import { closedChannelOf, errorOf } from "../../runs/format/format.js";
import { startSelect, type JournalEntry } from "../../runs/format/run.js";
import { hasOwnId } from "../../runs/rules/rewind/values.js";
import type { Run } from "./run.js";

/** The code has registered a compensation. */
export function noteDefer(run: Run): void {
  const {
    code: { given },
    ending,
    journal,
  } = run;
  ending.hasDeferred = true;
  const id = given && resultOwner(closedChannelOf(given));
  const start = id === undefined ? undefined : journal.entries.findLast(({ child }) => child === id);
  if (start) noteCompensated(run, start);
  const hasNoResult = given === undefined || given.op === startSelect || errorOf(given) !== undefined;
  if (hasNoResult || (id !== undefined && ending.deferredAhead.children.has(id))) ending.deferredAhead.turn = { given };
}

/** The code has got the entry of an effect, which may be the start of a child. */
export function noteStart(run: Run, entry: JournalEntry): void {
  const { code, ending } = run;
  const { turn, children } = ending.deferredAhead;
  if (entry.child === undefined || turn === undefined || turn.given !== code.given) return;
  children.add(entry.child);
  noteCompensated(run, entry);
}

/** The record of a reversal lists these children, so they must stay few. */
const compensatedMax = 1000;

function noteCompensated({ data, ending: { compensatedChildren } }: Run, start: JournalEntry): void {
  if (start.child === undefined || compensatedChildren.size >= compensatedMax) return;
  const mayHaveChildren = start.activity === undefined && !isMessage(start.child);
  // The journal forgets the starts of a loop, so a rewind takes each child without a start for one with such an ID.
  const isInLoop = start.op.includes("@");
  if ((mayHaveChildren && !isInLoop) || hasOwnId(data.seed, start)) compensatedChildren.add(start.child);
}
