/**
 * What must be true of the offers of runs, of returned values, and of the rows that sort the lines at channels.
 */
import type { Buffered } from "../../../../select/channels/chan.ts";
import { rowOf } from "../../../../select/channels/line.ts";
import { keys } from "../../../../select/keys.ts";
import type { Chan, Select, State, Waiter } from "../../../../select/types.ts";

type Report = (problem: string) => void;

export function isParked({ result, offered }: Select): boolean {
  return result === undefined && offered?.suspendedMs === undefined;
}

/** The offers of a run are suspended exactly while it is paused or held, or has an event that no commit has seen, apart from the handovers of their own group. */
export function checkOffers(states: ReadonlyMap<string, State>, state: State, report: Report): void {
  const { id, selects, paused, heldBy, holds = [], lock } = state;
  const events = selects.filter(({ result }) => result && !result.isSeen);
  const isInterrupted = heldBy !== undefined || events.some((one) => one.id === "cancel");
  for (const select of selects) {
    const group = select.offered?.group;
    const isOfGroup = ({ result, offered }: Select) => group !== undefined && result?.ok && offered?.group === group;
    const mustWait = paused !== undefined || heldBy !== undefined || !events.every(isOfGroup);
    if (select.offered && !select.result && isParked(select) === mustWait)
      report(`${id}/${select.id}: the offer is ${mustWait ? "parked" : "suspended"}`);
    if (select.result?.isReturnable && (lock || paused || isInterrupted))
      report(`${id}/${select.id}: its value counts as not shown`);
  }
  if (heldBy !== undefined && !states.get(heldBy)?.holds?.includes(id)) report(`${id}: nobody will release it`);
  if (holds.length > 0 && !isInterrupted) report(`${id}: holds children without an interruption`);
}

/** The number of returned values in the buffer. They stand in front of all others. */
export function returnedIn(records: { values: ReadonlyMap<string, unknown> }, chan: Chan, report: Report): number {
  const timeOf = (at: number) => (records.values.get(keys.value(chan.id, chan.first + at)) as Buffered)?.returnedAtMs;
  let count = 0;
  while (count < chan.count && timeOf(count) !== undefined) count += 1;
  if (chan.returnedSinceMs !== (count > 0 ? timeOf(0) : undefined)) report(`${chan.id}: the time of a return is wrong`);
  return count;
}

/** Checks the rows of the lines. @returns the other rows */
export function withoutLines(
  records: { readonly rows: ReadonlyMap<string, string>; readonly waiters: ReadonlyMap<string, Waiter> },
  report: Report,
): ReadonlyMap<string, string> {
  const rows = new Map(records.rows);
  for (const [key, waiter] of records.waiters)
    if (waiter.rank !== undefined && !rows.delete(rowOf(key, waiter))) report(`${waiter.chan}: a waiter lacks its row`);
  return rows;
}
