/**
 * The names by which a user points at an entry of a journal, and the message for a name that the journal does not have.
 */
import { closedChannelOf, errorOf } from "../../format/format.js";
import { resultOwner } from "../../../protocol/frozen/names.js";
import { nearest } from "../../../protocol/near.js";
import { nameIn } from "../../format/operation.js";
import type { JournalEntry, RunningData } from "../../format/run.js";

/** An error message offers at most this many names of steps. */
const offeredMax = 20;

/** The names of a step or a start, the most exact one first. An activity is `queue.name`, `name` or `queue`. */
function namesOf({ is, activity }: Pick<JournalEntry, "is" | "activity">): string[] {
  const name = nameIn(is);
  if (name === undefined) return [];
  return activity === undefined ? [name] : [`${name}.${activity}`, activity, name];
}

/** Whether `from` names this entry. The failed wait for a child also counts under the names of the child's start. */
export function isNamed(entry: JournalEntry, from: string, { journal }: RunningData): boolean {
  const child = errorOf(entry) && resultOwner(closedChannelOf(entry));
  const start = child === undefined ? undefined : journal.find((one) => one.child === child);
  return [entry, start ?? entry].some((one) => [one.op, one.is, ...namesOf(one)].includes(from));
}

export function noSuchPoint(id: string, { journal, past }: RunningData, from: string): string {
  const isPast =
    `step ${from}` in (past?.totals ?? {}) ||
    past?.entries.some((entry) => entry.op === from || namesOf(entry).includes(from));
  if (isPast) return `${JSON.stringify(from)} is in an iteration that has ended, and ${id} cannot go back there.`;
  const names = [...new Set(journal.flatMap((entry) => namesOf(entry).slice(0, 1)))];
  const near = nearest(from, names);
  const offer =
    near === undefined
      ? ` It has: ${names.slice(0, offeredMax).join(", ") || "none"}.`
      : ` Did you mean ${JSON.stringify(near)}?`;
  return `The journal of ${id} has no step or call ${JSON.stringify(from)}.${offer}`;
}
