/**
 * Lets a step of the SDK learn of a cancellation at once. Otherwise a worker looks for one only while a step takes
 * long.
 */
import type { StepContext } from "../context.ts";

/**
 * The key in a step's context of the function that looks for new results. `import` and `require` get the same symbol.
 */
export const lookOfStep = Symbol.for("slct.look");

type LookingStep = StepContext & { readonly [lookOfStep]: (isForced: boolean) => Promise<void> };

/**
 * Gives the code each cancellation that came before the last commit, so that `step.signal` shows it. That needs a
 * request only if the response to a commit has shown a change.
 * @param isForced always make the request, and so find each cancellation up to now
 */
export async function catchUp(step: StepContext, { isForced = false } = {}): Promise<void> {
  const { signal } = step;
  if (signal.aborted) return;
  // A worker that has lost the run gets no response, so the abort ends the wait too.
  const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve, { once: true }));
  await Promise.race([(step as LookingStep)[lookOfStep](isForced), aborted]);
}
