/**
 * Reads the channels that the dropped part of a run has sent to or closed, and changes none.
 */
import { cancelChannel } from "../../../protocol/frozen/names.ts";
import { printOfClose, refedChannels, reopenedChannels } from "../../rules/rewind/closes.ts";
import type { Rewind } from "../../rules/rewind/rewind.ts";
import { staleValuesRisk, type Risk } from "../../rules/rewind/risks.ts";
import { inGroups } from "../repairs/repair.ts";
import type { StateApi } from "../service.ts";
import { ignoring } from "../states.ts";

/** The risks of the private channels whose buffers have values of the dropped part. Only a closed channel can be emptied. */
export async function risksOfBuffers(service: StateApi, plan: Rewind): Promise<Risk[]> {
  const reopened = reopenedChannels(plan);
  const names = refedChannels(plan).filter((chan) => !reopened.includes(chan));
  const channels = await inGroups(service, names, (own, chan) => own.getChannel(plan.view.space + chan));
  return channels.flatMap((channel) => (channel?.Values ? staleValuesRisk(channel) : []));
}

/**
 * The fingerprints of the values with which these channels are closed, so that the code can repeat a close only with
 * the same value. The reason of a cancellation does not count, and nor does a close that was refused or skipped.
 */
export async function printsOfClosed(
  service: StateApi,
  { view, data, way }: Rewind,
  closed: readonly string[],
): Promise<Record<string, string>> {
  const names = closed.filter((chan) => !chan.endsWith(cancelChannel("")));
  const prints = await inGroups(service, names, async (own, chan) => {
    if (way === "compensate" || data.retried?.closed?.includes(chan)) return [chan, data.retried?.closedWith?.[chan]];
    const channel = await own.getChannel(view.space + chan, { value: true }).catch(ignoring("forbidden"));
    if (!channel?.Closed) return [chan, undefined];
    return [chan, printOfClose(own.codec ? await own.codec.decodeValues(channel.Value) : channel.Value)];
  });
  return Object.fromEntries(prints.filter(([, print]) => print !== undefined)) as Record<string, string>;
}
