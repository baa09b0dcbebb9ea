/**
 * A step, a branch or a map that has lost a select is stopped, and never ends. Code that waits for it afterwards gets
 * an error.
 */
import type { Running } from "../context.js";

/** The steps, branches and maps that a select has stopped, each with its error. */
const losers = new WeakMap<object, () => Error>();

/**
 * Makes each later `await` of the loser throw. Call it when the loser is stopped. Code that awaits it already is not
 * affected.
 */
export function refuseLoser(loser: Running<unknown>): void {
  const what = loser.label.startsWith("step ") ? `The ${loser.label}` : `p.${loser.label}`;
  const advice =
    loser.label === "map"
      ? "To answer requests or read signals while it runs, wait for those in p.go"
      : "To let it continue, wait for the other cases in p.go, or start it as a child";
  const errorOf = () => new Error(`${what} has lost a select, which has stopped it. ${advice}`);
  losers.set(loser, errorOf);
  const then: PromiseLike<unknown>["then"] = (onValue, onError) => Promise.reject(errorOf()).then(onValue, onError);
  // `await` ignores the `then` of a native promise, unless that promise has another constructor.
  void Object.assign(loser, { then, constructor: Object });
}

export function throwIfLoser(one: Running<unknown>): void {
  const errorOf = losers.get(one);
  if (errorOf) throw errorOf();
}
