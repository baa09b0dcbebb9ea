/**
 * Leads from a function of the SDK to the functions of the user that it calls, so that a test cluster can read them.
 */

/** The same for every copy of the SDK in a program. */
const wrapped = Symbol.for("slct.wrapped");

export function wrapping<F extends object>(inner: readonly unknown[], outer: F): F {
  return Object.defineProperty(outer, wrapped, { value: inner });
}

/** The functions that `run` wraps at any depth, or else `run` itself. */
export function unwrapped(run: unknown): object[] {
  if (typeof run !== "function") return [];
  return (run as { [wrapped]?: readonly unknown[] })[wrapped]?.flatMap(unwrapped) ?? [run];
}
