/**
 * Packed states (select/states/packed.ts) for the checks. The model knows only separate records, so the checks unpack them.
 */
import { dueOf, keys } from "../../../../select/keys.ts";
import { unpack, withoutParts } from "../../../../select/states/packed.ts";
import type { Deadline } from "../../../../select/timers/timer.ts";
import type { Meta, State } from "../../../../select/types.ts";

/** Every entry is checked, and the comparison skips a state that is the same object as before. */
const plainStates = new WeakMap<State, State>();

export function isPackedState(key: string, record: unknown): record is State {
  return key.startsWith(keys.state("")) && (record as State | undefined)?.packed !== undefined;
}

export function partsOf(state: State, nowMs: number): Map<string, unknown> {
  const plain = plainStates.get(state) ?? withoutParts(state);
  plainStates.set(state, plain);
  return unpack(state, nowMs).set(keys.state(state.id), plain);
}

/** @throws Error if a record is both packed and alone, or a deadline does not describe its state */
export function unpackAll(stored: Iterable<readonly [string, unknown]>): Map<string, unknown> {
  const alone = new Map(stored);
  const all = new Map(alone);
  const nowMs = (alone.get(keys.meta) as Meta | undefined)?.nowMs ?? 0;
  for (const [key, record] of alone) {
    if (key.startsWith(keys.removals)) checkRemoval(record as Deadline, alone);
    if (!isPackedState(key, record)) continue;
    for (const [partKey, part] of partsOf(record, nowMs)) {
      if (partKey !== key && alone.has(partKey)) throw new Error(`${JSON.stringify(partKey)} is packed and alone`);
      all.set(partKey, part);
    }
  }
  return all;
}

function checkRemoval(deadline: Deadline, alone: ReadonlyMap<string, unknown>): void {
  if (deadline.kind !== "retain" || deadline.removal === undefined) return;
  const state = alone.get(keys.state(deadline.state)) as State | undefined;
  const said = deadline.removal;
  const summaryOf = (one: typeof said | State) => [one.status, one.createdAtMs, one.updatedAtMs, one.labels].join();
  if (state?.packed === undefined || summaryOf(state) !== summaryOf(said))
    throw new Error(`the removal of ${deadline.state} does not describe it`);
}

/** The keys of the packed responses that are forgotten when log time moves from `fromMs` to `toMs`. No entry removes them. */
export function lapsedStarts(packed: Iterable<State>, fromMs: number, toMs: number): string[] {
  return [...packed].flatMap(({ id, startId = "", packed: parts }) => {
    const dueMs = parts?.start === undefined ? Infinity : dueOf(parts.start.deadlineKey);
    return dueMs > fromMs && dueMs <= toMs ? [keys.request("put", id, startId)] : [];
  });
}
