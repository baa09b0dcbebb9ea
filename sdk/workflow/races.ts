/**
 * Withdraws a receive that has lost a `Promise.race` or a `Promise.any`. A promise cannot see who awaits it, so these
 * two functions are replaced during a turn. A function that has lost cannot be stopped, so it gets a warning.
 */
import { caseOps } from "../../protocol/case-ops.js";
import { resultOwner } from "../../protocol/frozen/names.js";
import { inboxName, isInboxOf, isPromiseOf } from "../../protocol/names.js";
import { onlyReceive } from "../../runs/format/operation.js";
import { exchangeIn } from "../../runs/rules/rewind/values.js";
import { isBuiltIn, newScope, withdrawLoser, type Open, type Run, type Scope } from "../interpreter/for-code.js";
import { Swap } from "./swap.js";

/** The key of a function that a case has if it must know that a race with it is over. */
export const afterRace = Symbol("after a race");

export interface Racing {
  readonly [afterRace]?: () => void;
}

export const races = {
  /** The number of races that workflow code has begun in this program. */
  count: 0,
  /** A function or a branch has returned in this turn, and has lost its race in an earlier one. */
  hasLateResult: false,
  /** The number of the current turn in this program. */
  turn: 0,
};

/** The last race of each function or branch. The code may put a loser into another race. */
const lastRaces = new WeakMap<object, object>();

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
          watchLosers(all, result, name === "race");
          return result;
        },
    ),
);

function watchLosers(racers: readonly (Racing | null)[], result: Promise<unknown>, endsAtError: boolean): void {
  const race = { endTurn: Infinity };
  const end = () => {
    race.endTurn = Math.min(race.endTurn, races.turn);
  };
  // A handler hides a rejection that nothing awaits. So the result gets one only if a case has added one already.
  if (racers.some((one) => one?.[afterRace])) result.then(end, end);
  for (const racer of racers.filter(hasBegun)) {
    lastRaces.set(racer, race);
    const onValue = () => {
      if (race.endTurn < races.turn && lastRaces.get(racer) === race) races.hasLateResult = true;
      end();
    };
    racer.then(onValue, () => endsAtError && end());
  }
}

/** Whether this is a promise, a step or a branch. The `then` of anything else may start an operation. */
function hasBegun(racer: Racing | null): racer is Racing & PromiseLike<unknown> {
  return racer instanceof Promise || "~abort" in Object(racer);
}

/**
 * The warning for a turn in which the loser of a race has returned. A turn follows from one answer, so the loser has
 * taken the value if that answer is a receive.
 */
export function lateResultWarning(run: Run): string | undefined {
  const { given } = run.code;
  if (given === undefined || run.isReplay || isBuiltIn(run.origin.workflow)) return undefined;
  const value = exchangeIn(given);
  if (value?.Op !== caseOps.recv) return undefined;
  const { id } = run.origin;
  const chan = String(value.Chan);
  const what = isInboxOf(id, chan) ? `the signal ${inboxName(id, chan, run.notes.inboxNames)}` : "a value of a channel";
  const advice = "It is lost unless the code awaits that function again. Use p.select, which stops its losers";
  return `a function has lost a Promise.race, and has then taken ${what}. ${advice}`;
}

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
