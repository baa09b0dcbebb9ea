/**
 * The real timers of the machine, taken before a test can replace the global ones by faked ones.
 */

/** Calls a function in the next turn of the event loop. */
export const { setImmediate: soon } = globalThis;
/** Real time, ms. */
export const realMs = performance.now.bind(performance);

export function nextTurn(): Promise<void> {
  return new Promise((resolve) => void soon(resolve));
}
