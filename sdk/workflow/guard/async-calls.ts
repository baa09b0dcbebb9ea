/**
 * Tells which call of an `async` function has asked for an operation, so that the sends and receives of one
 * `Promise.all` can share their commits.
 *
 * JavaScript does not tell that, so it is inferred from the order of new promises. A call makes its promise first, and
 * what follows belongs to it, up to the next `await` or `then`. In doubt a call is forgotten.
 */

export interface AsyncCall {
  caller: AsyncCall | undefined;
  /** A function such as `Promise.all` has become its caller. */
  isJoined: boolean;
  /** The result of the `Promise.all` or `Promise.allSettled` that waits for it. */
  all: object | undefined;
}

/** The calls of cases and branches, which are no native promises. */
export const ownCalls = new WeakMap<object, AsyncCall>();

/** Promises that nothing awaits look like nested calls, so a chain of callers has no other limit. */
const depthMax = 50;

/** The call to which an `await` returns, and the one that executes now. */
let continued: AsyncCall | undefined;
let current: AsyncCall | undefined;

export function newCall(): AsyncCall {
  return { caller: current, isJoined: false, all: undefined };
}

export function currentCall(): AsyncCall | undefined {
  return current;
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

/** Notes an `await`, a `then`, or the start of a turn. */
export function leaveCall(): void {
  current = continued;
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
