/**
 * Tells whether the repeated code asks a person again. It then needs new IDs for its promises and approvals, so that a
 * late reply to the old question does not count. A worker of 0.4.0 would make the old IDs again.
 */
import { promiseOpIn } from "../../../protocol/names.js";
import { isOperation, readAs } from "../../format/format.js";
import type { JournalEntry } from "../../format/run.js";
import { comesAfter } from "../rewind/fork.js";
import type { Rewind } from "../rewind/rewind.js";
import { isQuestion, withFailedIterations } from "../rewind/values.js";

/** @param promises the promises that the dropped part has waited for, or that were settled early, with their namespace */
export function asksAgain(plan: Rewind, promises: readonly string[]): boolean {
  const { view, journal, removed, open, way, startsOver } = plan;
  if (way !== "repeat") return false;
  const dropped = [...withFailedIterations(removed), ...open];
  if (dropped.some(isQuestion)) return true;
  // A run that starts over has a new seed, from which every worker makes new promises.
  if (startsOver) return false;
  const reached = journal.length === 0 ? [] : [...journal, ...dropped.slice(0, 1)];
  const isMadeAgain = (made: string) => !reached.some(({ op }) => comesAfter(op, made));
  const awaited = promises.flatMap((chan) => promiseOpIn(view.state.ID, chan) ?? []);
  return [...awaited, ...unrecordedOperations(plan, dropped)].some(isMadeAgain);
}

/**
 * The code may have passed a promise on, and not have waited for it yet. All that shows it then is an operation without
 * an entry before the step that has passed it on. A private channel leaves the same gap.
 */
function unrecordedOperations({ data, open }: Rewind, dropped: readonly JournalEntry[]): string[] {
  const ops = [...withFailedIterations(data.journal), ...open, ...(data.past?.entries ?? [])].map(({ op }) => op);
  const recorded = new Set([...ops, ...Object.keys(data.loops ?? {})].flatMap(withScopes));
  const senders = dropped.filter((entry) => isOperation(entry.op) && !readAs(entry, "loop"));
  return senders.flatMap(({ op }) => {
    const [, scope = "", count = "0"] = /^(.*\.)?(\d+)$/.exec(op) ?? [];
    const before = (steps: number) => `${scope}${Number(count) - steps}`;
    // An outline leaves out whole stretches of entries, so only a gap of one operation counts.
    const isGap = Number(count) > 1 && !recorded.has(before(1)) && (count === "2" || recorded.has(before(2)));
    return isGap ? before(1) : [];
  });
}

/** An operation, and the operations of the scopes and loops around it. */
function withScopes(op: string): string[] {
  return Array.from(op.matchAll(/\d+/g), ({ 0: digits, index }) => op.slice(0, index + digits.length));
}
