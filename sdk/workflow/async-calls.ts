/**
 * Tells which call of an `async` function has asked for an operation, so that races.ts can name what a loser does.
 *
 * JavaScript does not tell that, so it is inferred from the order of new promises. A call makes its promise first, and
 * what follows belongs to it, up to the next `await` or `then`. A later turn belongs to the call whose operation it
 * answers. Only warnings and the groups of offers depend on this, and in doubt a call is forgotten.
 */

export interface AsyncCall {
  caller: AsyncCall | undefined;
  /** A function such as `Promise.all` has become its caller. */
  isJoined: boolean;
  /** The result of the `Promise.all` or `Promise.allSettled` that waits for it. */
  all: object | undefined;
  /** It has been in a race, and has not returned. Later turns remember only such calls. */
  isWatched: boolean;
  /** The number of its races that are not over. */
  races: number;
  /** The race that it has lost, until the code awaits it again. */
  lostRace: object | undefined;
}

/** The calls of cases and branches, which are no native promises. */
export const ownCalls = new WeakMap<object, AsyncCall>();

/** Promises that nothing awaits look like nested calls, so a chain of callers has no other limit. */
const depthMax = 50;

/** The call that this turn continues, and the one that executes now. */
let continued: AsyncCall | undefined;
let current: AsyncCall | undefined;
/** A program without races pays for no search. */
let hasRaces = false;

export function newCall(): AsyncCall {
  return { caller: current, isJoined: false, all: undefined, isWatched: false, races: 0, lostRace: undefined };
}

export function currentCall(): AsyncCall | undefined {
  return current;
}

/** Begins a turn that continues `call`. */
export function continueCall(call: AsyncCall | undefined): void {
  continued = hasRaces ? callersOf(call).find(({ isWatched }) => isWatched) : undefined;
  current = continued;
}

/** All that `begin` asks for belongs to `call`. */
export function inCall<T>(call: AsyncCall, begin: () => T): T {
  const before = continued;
  continued = call;
  current = call;
  try {
    return begin();
  } finally {
    continued = before;
    current = before;
  }
}

/** Makes the call of a `p.go`, which does not belong to the function that has just begun. */
export function newDetachedCall(): AsyncCall {
  current = continued;
  return newCall();
}

/** Notes a promise that no `await` or `then` has made. */
export function beginCall(): AsyncCall {
  current = newCall();
  return current;
}

/** Notes an `await` or a `then`. A loser that other code awaits is no longer lost. */
export function awaitCall(call: AsyncCall | undefined): void {
  current = continued;
  if (!hasRaces) return;
  for (const one of callersOf(call)) if (one.lostRace && !callersOf(continued).includes(one)) one.lostRace = undefined;
}

/** Makes the result of a function such as `Promise.all` the caller of its arguments, which have begun before it. */
export function joinCalls(result: AsyncCall | undefined, calls: readonly AsyncCall[]): void {
  const own = calls.filter(({ isJoined }) => !isJoined);
  if (result === undefined || own[0] === undefined) return;
  result.caller = own[0].caller;
  for (const call of own) {
    call.caller = result;
    call.isJoined = true;
  }
}

export function enterRace(call: AsyncCall): void {
  hasRaces = true;
  call.isWatched = true;
  call.races += 1;
  call.lostRace = undefined;
}

/** The code that awaits the race continues in this turn, so a call that this turn continues cannot be told from it. */
export function leaveRace(call: AsyncCall, race: object): void {
  call.races -= 1;
  if (callersOf(continued).includes(call)) forgetCall(call);
  if (call.isWatched && call.races === 0) call.lostRace = race;
}

export function forgetCall(call: AsyncCall): void {
  call.isWatched = false;
  continueCall(continued);
}

/** The loser of a race that this turn continues, if there is one. */
export function currentLoser(): AsyncCall | undefined {
  return continued && callersOf(continued).find(({ isWatched, lostRace }) => isWatched && lostRace);
}

/** The nearest call that a `Promise.all` waits for: the call itself, or one of its callers. */
export function memberOfAll(call: AsyncCall | undefined): AsyncCall | undefined {
  return callersOf(call).find(({ all }) => all !== undefined);
}

/** The call itself, and its callers. */
function callersOf(call: AsyncCall | undefined): AsyncCall[] {
  const calls: AsyncCall[] = [];
  for (let one = call; one && calls.length < depthMax; one = one.caller) calls.push(one);
  return calls;
}
