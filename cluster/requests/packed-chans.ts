/**
 * Adds the channels that are packed into states (select/states/packed.ts) to a range of the keys of channels.
 *
 * The name of such a channel begins with the ID of its state. So once the states up to some ID are read, all packed channels up to that
 * name are known.
 */
import { compareKeys, keys } from "../../select/keys.ts";
import { chanIn, packedChan, packerOfAll } from "../../select/states/packed.ts";
import type { Chan, State } from "../../select/types.ts";
import type { Store } from "../storage.ts";

type Range = Parameters<Store["range"]>[0];

const chanRoot = keys.chan("");
const stateRoot = keys.state("");
const nobody = { count: 0 };

/** A page can have more than `limit` records. It has fewer only at the end of the range. */
export function withPackedChans(store: Pick<Store, "get" | "range">, prefix: string): Pick<Store, "range"> {
  return { range: (range) => pageOf(store, range, packerOfAll(prefix)) };
}

/** @param packer the only state that can hold channels of this range. Workers often list the inboxes of one run */
async function pageOf(
  store: Pick<Store, "get" | "range">,
  range: Range,
  packer?: string,
): Promise<[string, unknown][]> {
  const { gte, lt, limit } = range;
  // The states come first. They list their channels, so one that is packed between the two reads is found too.
  const read = packer === undefined ? await store.range({ gte: amongStates(gte), lt: amongStates(lt), limit }) : [];
  const states = read.map(([, state]) => state as State);
  const alone = await store.range(range);
  const found = new Map(alone);
  const earlierIds = packer === undefined ? idsBefore(gte.slice(chanRoot.length)) : [packer];
  const earlier = earlierIds.flatMap((id) => (store.get(keys.state(id)) as State | undefined) ?? []);
  for (const state of [...earlier, ...states]) {
    for (const rest of state.listed ?? []) {
      const id = state.id + rest;
      const chan = found.get(keys.chan(id)) ?? packedChan(state, id) ?? chanIn(store, id);
      if (chan !== undefined) found.set(keys.chan(id), chan);
    }
  }
  // Every name is a channel. The names of the states tell the caller how far the search has come.
  for (const { id } of states) if (!found.has(keys.chan(id))) found.set(keys.chan(id), unused(id));
  const lastState = states.length < limit ? undefined : keys.chan(states.at(-1)?.id ?? "");
  const lastChan = alone.length < limit ? undefined : alone.at(-1)?.[0];
  const isKnown = (key: string) => [lastState, lastChan].every((last) => !last || compareKeys(key, last) <= 0);
  return [...found]
    .filter(([key]) => compareKeys(key, gte) >= 0 && compareKeys(key, lt) < 0 && isKnown(key))
    .sort(([a], [b]) => compareKeys(a, b));
}

/** The same position among the keys of states. Both kinds of keys differ only in their first letter. */
function amongStates(chanKey: string): string {
  return stateRoot.slice(0, 1) + chanKey.slice(1);
}

/** The IDs that sort before `name`, but whose states can hold a channel that does not: `a/1` for the name `a/1/c`. */
function idsBefore(name: string): string[] {
  const ids: string[] = [];
  for (let end = 1; end < name.length; end++) if (name.charAt(end) <= "/") ids.push(name.slice(0, end));
  return ids;
}

function unused(id: string): Chan {
  return { id, explicit: false, buffer: 0, first: 0, count: 0, sendq: nobody, recvq: nobody };
}
