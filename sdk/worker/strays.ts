/**
 * Strays are states that the service has handed to a worker with an answer that never arrived. They would wait for the end
 * of their lease, or of the worker's pulse.
 */
import type { Client } from "../client.js";
import { pages, type CallOptions, type Page } from "../client/request.js";

export interface StraySearch extends CallOptions {
  /** No other worker may have this name. */
  readonly worker: string;
  /** No poll of the worker may be under way for it. */
  readonly prefix: string;
  /** Whether the worker runs this state, or waits for it with a put-back. */
  readonly isKnown: (id: string) => boolean;
  /** For each request. */
  readonly timeoutMs: number;
}

const pageMax = 1000;

/** Never rejects. What cannot be given back is left to the end of its lease. */
export async function giveBackStrays(client: Client, { worker, prefix, isKnown, ...call }: StraySearch): Promise<void> {
  const { timeoutMs } = call;
  const ask = (page: Page) => client.listLeases(worker, { ...page, ...call, prefix, limit: pageMax });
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
