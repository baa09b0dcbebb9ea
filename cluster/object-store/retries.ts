/**
 * How often a failed call to a store is repeated, and after which pauses.
 */

export interface RetryLimits {
  readonly attemptsMax: number;
  /** The longest pause before the second attempt. It doubles with each further one. */
  readonly firstPauseMsMax: number;
  /** The longest pause that `Retry-After` can ask for. */
  readonly pauseMsMax: number;
  /** No attempt of a request begins later than this after the first. One transfer of a stream may take longer. */
  readonly retryingMsMax: number;
}

export const retryLimits: RetryLimits = {
  attemptsMax: 6,
  firstPauseMsMax: 100,
  pauseMsMax: 10_000,
  retryingMsMax: 40_000,
};

/** The pause after a failed attempt. The random half keeps clients that failed together from returning together. */
export function backoffMsOf(
  { attempt, retryAfterMs }: { readonly attempt: number; readonly retryAfterMs: number },
  { firstPauseMsMax, pauseMsMax }: Pick<RetryLimits, "firstPauseMsMax" | "pauseMsMax">,
): number {
  const backoffMs = firstPauseMsMax * 2 ** (attempt - 1) * (0.5 + Math.random() / 2);
  return Math.min(Math.max(backoffMs, retryAfterMs), pauseMsMax);
}
