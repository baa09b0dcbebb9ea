/**
 * Withdraws a receive or a send that has lost a `Promise.race` or a `Promise.any`. A promise cannot see who awaits it, so these
 * two functions are replaced during a turn. A function that has lost cannot be stopped, so it gets a warning:
 * see race-warnings.ts.
 */
import { resultOwner } from "../../protocol/frozen/names.js";
import { isPromiseOf, isReceiptChannel } from "../../protocol/names.js";
import { onlyReceive } from "../../runs/format/operation.js";
import { newScope, withdrawLoser, type Open, type Run, type Scope } from "../interpreter/for-code.js";
import { enterRace, forgetCall, joinCalls, leaveRace, ownCalls, type AsyncCall } from "./async-calls.js";
import { callOfPromise } from "./escapes.js";
import { Swap, type Callable } from "./swap.js";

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

export const raceSwaps = [
  ...["race", "any"].map((name) => new Swap(Promise, name, (real) => watchedRace(real, name === "race"))),
  ...["all", "allSettled"].map((name) => new Swap(Promise, name, watchedJoin)),
];

function watchedRace(real: Callable, endsAtError: boolean): Callable {
  return function (racers) {
    races.count += 1;
    const all: (Racing | null)[] = [];
    const result = real.call(this, noted(racers as Iterable<Racing | null>, all)) as Promise<unknown>;
    joinCalls(callOfPromise(result), callsOf(all));
    for (const end of all.flatMap((one) => one?.[afterRace] ?? [])) result.then(end, end);
    watchLosers(all, result, endsAtError);
    return result;
  };
}

/** An iterator can be read only once, so its items are noted while the race reads them. */
function* noted<T>(items: Iterable<T>, list: T[]): Iterable<T> {
  for (const item of items) {
    list.push(item);
    yield item;
  }
}

function watchedJoin(real: Callable): Callable {
  return function (promises) {
    const result = real.call(this, promises);
    if (!Array.isArray(promises)) return result;
    const calls = callsOf(promises as (Racing | null)[]);
    joinCalls(callOfPromise(result), calls);
    for (const call of calls) call.all ??= result as object;
    return result;
  };
}

function callsOf(all: readonly (Racing | null)[]): AsyncCall[] {
  return all.flatMap((one) => callOfPromise(one) ?? ownCalls.get(one as object) ?? []);
}

function watchLosers(racers: readonly (Racing | null)[], result: Promise<unknown>, endsAtError: boolean): void {
  const race = { endTurn: Infinity };
  const begun = racers.filter(hasBegun);
  const calls = callsOf(begun);
  const end = () => {
    race.endTurn = Math.min(race.endTurn, races.turn);
    for (const call of calls.splice(0)) leaveRace(call, race);
  };
  // A handler hides a rejection that nothing awaits. So the result gets one only if a case has added one already.
  if (racers.some((one) => one?.[afterRace])) result.then(end, end);
  for (const racer of begun) {
    lastRaces.set(racer, race);
    const onSettled = (endsRace: boolean) => {
      for (const call of callsOf([racer])) forgetCall(call);
      if (endsRace) end();
    };
    const onValue = () => {
      if (race.endTurn < races.turn && lastRaces.get(racer) === race) races.hasLateResult = true;
      onSettled(true);
    };
    racer.then(onValue, () => onSettled(endsAtError));
  }
  for (const call of calls) enterRace(call);
}

/** Whether this is a promise, a step or a branch. The `then` of anything else may start an operation. */
function hasBegun(racer: Racing | null): racer is Racing & PromiseLike<unknown> {
  return racer instanceof Promise || "~abort" in Object(racer);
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
 * A receive that has lost a race must not take a value that nothing reads, and such a send must not hand one over. If the
 * code awaits it later, it waits again.
 */
export function withdrawAfterRace(race: Race, run: Run): boolean {
  const { op, open, scope } = race;
  race.lost += 1;
  if (op === undefined || open === undefined || race.lost < race.listeners || !movesValue(run, open)) return false;
  const again = newScope(`${op}.0.0`, scope.branch, scope);
  again.count = race.lost - 1;
  if (!withdrawLoser(run, open, `${again.path}.${race.lost}`)) return false;
  race.scope = again;
  return true;
}

/** A receipt, or the result of a run or of a promise, stays in its channel, so a wait for that loses nothing. */
function movesValue({ origin }: Run, open: Open): boolean {
  if (open.kind === "select" && open.isOffer) return true;
  const chan = open.kind === "select" ? onlyReceive(open) : undefined;
  if (chan == null || isReceiptChannel(chan)) return false;
  return resultOwner(chan) === undefined && !isPromiseOf(origin.id, String(chan));
}
