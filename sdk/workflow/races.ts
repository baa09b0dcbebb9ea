/**
 * Withdraws a receive that has lost a `Promise.race` or a `Promise.any`. A promise cannot see who awaits it, so these
 * two functions are replaced during a turn.
 */
import { resultOwner } from "../../protocol/frozen/names.js";
import { isPromiseOf } from "../../protocol/names.js";
import { onlyReceive } from "../../runs/format/operation.js";
import { newScope, withdrawLoser, type Open, type Run, type Scope } from "../interpreter/for-code.js";
import { Swap } from "./swap.js";

/** The key of a function that a case has if it must know that a race with it is over. */
export const afterRace = Symbol("after a race");

export interface Racing {
  readonly [afterRace]?: () => void;
}

/** The number of races that workflow code has begun in this program. */
export const races = { count: 0 };

export const raceSwaps = ["race", "any"].map(
  (name) =>
    new Swap(
      Promise,
      name,
      (real) =>
        function (this: unknown, racers: unknown): unknown {
          races.count += 1;
          const result = real.call(this, racers) as Promise<unknown>;
          const all = Array.isArray(racers) || racers instanceof Set ? [...(racers as Iterable<Racing | null>)] : [];
          for (const end of all.flatMap((one) => one?.[afterRace] ?? [])) result.then(end, end);
          return result;
        },
    ),
);

/** What a case knows of the races that it is in. */
export interface Race {
  /** How often the code has awaited the case, and how many of those were races that are over. */
  listeners: number;
  lost: number;
  /** The scope that numbers its next select. */
  scope: Scope;
  /** The first operation of the case, and its last select. */
  op?: string;
  open?: Open;
}

/**
 * A receive that has lost a race must not take a value that nothing reads. If the code awaits it later, it waits again.
 */
export function withdrawAfterRace(race: Race, run: Run): boolean {
  const { op, open, scope } = race;
  race.lost += 1;
  if (op === undefined || open === undefined || race.lost < race.listeners || !takesValue(run, open)) return false;
  const again = newScope(`${op}.0.0`, scope.branch, scope);
  again.count = race.lost - 1;
  if (!withdrawLoser(run, open, `${again.path}.${race.lost}`)) return false;
  race.scope = again;
  return true;
}

/** The result of a run or of a promise stays in its channel, so a wait for that loses nothing. */
function takesValue({ origin }: Run, open: Open): boolean {
  const chan = open.kind === "select" ? onlyReceive(open) : undefined;
  return chan != null && resultOwner(chan) === undefined && !isPromiseOf(origin.id, String(chan));
}
