/**
 * Which states wait on a channel.
 *
 * The queues of a channel are in the order of arrival, pages are in the order of IDs. So each page walks the queues to their ends and sorts
 * what it finds. Where that is too much, a page looks through all states instead. Both ways find the same states in the same order, so a
 * client may get one page by one way and the next by the other.
 */
import { waitersIn } from "../../select/channels/chan.ts";
import { keys } from "../../select/keys.ts";
import type { Chan, Meta, State } from "../../select/types.ts";
import type { Store } from "../storage.ts";
import { bytesOf, readBytesMax } from "../reading/scan.ts";

type Records = Pick<Store, "get">;

/** Waiters of a channel that one request may look at. */
const walkMax = 10_000;
export const sides = ["send", "recv"] as const;

/**
 * The states that wait on `id`, each once. Returns undefined if they are too large to read for each page, or if looking
 * through all states is cheaper for pages of `limit`.
 */
export function statesOn(store: Records, id: string, limit: number): State[] | undefined {
  const chan = store.get(keys.chan(id)) as Chan | undefined;
  if (chan === undefined) return [];
  const waiters = chan.sendq.count + chan.recvq.count;
  if (waiters > walkMax || (waiters * waiters) / limit > stateCount(store)) return undefined;
  const found = new Map<string, State>();
  let bytes = 0;
  for (const side of sides)
    for (const waiter of waitersIn(chan, side, (key) => store.get(key))) {
      const state = store.get(keys.state(waiter.state)) as State;
      found.set(state.id, state);
      bytes += bytesOf(state);
      if (bytes >= readBytesMax) return undefined;
    }
  return [...found.values()];
}

/** Whether a case of `state` is in a queue of the channel. One whose `NotBefore` is still to come is not. */
export function waitsOn(store: Records, id: string, { selects }: State): boolean {
  return selects.some(({ seq, cases }) =>
    cases.some((one, at) => {
      if ((one.op !== "send" && one.op !== "recv") || one.chan !== id) return false;
      const key = keys.waiter(seq, at);
      if (store.get(key) !== undefined) return true;
      const chan = store.get(keys.chan(id)) as Chan | undefined;
      // The only waiter of a queue has no record of its own.
      return (one.op === "send" ? chan?.sendq : chan?.recvq)?.head === key;
    }),
  );
}

function stateCount(store: Records): number {
  const meta = store.get(keys.meta) as Meta | undefined;
  return Object.values(meta?.counts ?? {}).reduce((sum, count) => sum + count, 0);
}
