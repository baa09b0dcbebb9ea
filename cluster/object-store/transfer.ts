/**
 * Repeats the transfer of a stream. `getStream` and `putStream` make one attempt, because only their caller can begin the
 * chunks again. A caller that has no client behind it uses this file.
 */
import { setTimeout as pause } from "node:timers/promises";
import { backoffMsOf, retryLimits, type RetryLimits } from "./retries.ts";
import { StoreError, type CallOptions } from "./store.ts";

export interface TransferOptions extends CallOptions {
  readonly limits?: Omit<RetryLimits, "retryingMsMax">;
}

/**
 * Calls `attempt` again after each error of a store that may pass. Other errors end it at once.
 *
 * @param attempt makes the whole transfer, from the first chunk. Its signal aborts when it ends, which closes its downloads
 * @throws the error of the last attempt
 */
export async function transfer<T>(
  attempt: (signal: AbortSignal) => Promise<T>,
  { signal, limits = retryLimits }: TransferOptions = {},
): Promise<T> {
  for (let count = 1; ; count++) {
    try {
      return await attemptOnce(attempt, signal);
    } catch (error) {
      signal?.throwIfAborted();
      const retryAfterMs = error instanceof StoreError ? error.retryAfterMs : undefined;
      if (retryAfterMs === undefined || count >= limits.attemptsMax) throw error;
      await pause(backoffMsOf({ attempt: count, retryAfterMs }, limits), undefined, { signal }).catch(() => undefined);
    }
  }
}

/** The signal of an attempt also aborts when the attempt is over, which frees what it has left open. */
async function attemptOnce<T>(attempt: (signal: AbortSignal) => Promise<T>, outer: AbortSignal | undefined) {
  outer?.throwIfAborted();
  const life = new AbortController();
  try {
    return await attempt(outer ? AbortSignal.any([outer, life.signal]) : life.signal);
  } finally {
    life.abort();
  }
}
