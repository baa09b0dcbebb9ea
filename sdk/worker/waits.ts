/**
 * Requests of a worker that wait. A token may allow fewer of them than the worker has, and its own polls hold the
 * places, so a retry would be refused again. The worker goes on without the wait.
 */
import { isSlctError, type SlctError } from "../values/errors.js";
import type { Reports } from "./reports.js";

/**
 * @param send makes the request that waits, with this `onRetry`
 * @returns undefined if it is refused with 429: the caller repeats it without a wait
 */
export async function unlessRefused<T>(
  reports: Reports,
  send: (onRetry: (error: SlctError) => void) => Promise<T>,
): Promise<T | undefined> {
  try {
    return await send((error) => {
      if (error.status === 429) throw error;
    });
  } catch (error) {
    if (!isSlctError(error) || error.status !== 429) throw error;
    reports.refused("a wait is refused, so the worker asks without waiting", error);
    return undefined;
  }
}
