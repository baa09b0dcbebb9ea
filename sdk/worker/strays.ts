/**
 * Strays are states that the service has handed to a worker with an answer that never arrived. The worker has a pulse, so they
 * would wait for the end of their lease.
 */
import type { Client } from "../client.js";
import { pages, type Page } from "../client/request.js";

export interface StraySearch {
  /** No other worker may have this name. */
  readonly worker: string;
  /** No poll of the worker may be under way for it. */
  readonly prefix: string;
  /** Whether the worker runs this state, or waits for it with a put-back. */
  readonly isKnown: (id: string) => boolean;
  readonly signal: AbortSignal;
}

const pageMax = 1000;
/** For each request. The next poll waits meanwhile. */
const timeoutMs = 5000;

/** Never rejects. What cannot be given back is left to the end of its lease. */
export async function giveBackStrays(client: Client, { worker, prefix, isKnown, signal }: StraySearch): Promise<void> {
  const ask = (page: Page) => client.listLeases(worker, { ...page, prefix, limit: pageMax, timeoutMs, signal });
  try {
    for await (const { Leases } of pages(ask, {})) {
      // The lock of a state that was put back meanwhile is refused.
      const strays = Leases.filter(({ ID }) => !isKnown(ID));
      await Promise.allSettled(strays.map(({ ID, Lock }) => client.unlockState(ID, Lock, { timeoutMs })));
    }
  } catch {
    // The service is away, or of a release without this list.
  }
}
