/**
 * Counts the signals that a run leaves in its inboxes, for the response to the commit that ends it.
 */
import type { ChanRecord, Node } from "../../cluster/node.js";
import { SlctError } from "../../protocol/errors.js";
import { inboxPrefix, isInboxOf } from "../../protocol/names.js";
import { pageMax } from "../../protocol/paths.js";
import { listsAllReserved } from "../../select/states/run-state.js";
import { local } from "../exchange.js";

/** @returns the number for each inbox. Undefined if there are none, or if the token may not read them */
export async function unreadSignals(node: Node, id: string): Promise<Record<string, number> | undefined> {
  try {
    const filled = (await inboxesOf(node, id)).filter(({ chan }) => chan.count > 0);
    const counts = filled.map(({ chan }) => [chan.id.slice(inboxPrefix(id).length), chan.count] as const);
    return counts.length > 0 ? Object.fromEntries(counts) : undefined;
  } catch (error) {
    // The commit is stored, so its response must not fail.
    if (error instanceof SlctError) return undefined;
    throw error;
  }
}

/** A scan costs as much as a commit, so the list of channels in the state comes first. */
async function inboxesOf(node: Node, id: string): Promise<readonly ChanRecord[]> {
  const state = (await node.state(id, local)).record?.state;
  if (state === undefined) return [];
  if (!listsAllReserved(state)) return (await node.chans({ prefix: inboxPrefix(id), limit: pageMax })).chans;
  const inboxes = (state.listed ?? []).map((rest) => id + rest).filter((chan) => isInboxOf(id, chan));
  const readings = await Promise.all(inboxes.map((chan) => node.chan(chan, local)));
  return readings.flatMap(({ record }) => record ?? []);
}
