/**
 * The channels that the service deletes together with a process: its result, its cancellation, its promises, the buffers
 * that it made, its inboxes and streams, and the closed inbox of an object.
 */
import type { PatchBody } from "../../protocol/requests.js";
import { inboxChannel, isInboxOf, isPromiseOf, ownChannels } from "../../protocol/names.js";
import type { Commit } from "./commit.js";

/** The service takes so many at once. Others stay until `client.collect`. */
const namesMax = 1024;

/** What a put-back says about the channels of the process `id`. */
export function ownership(
  id: string,
  { data, add, effects, disown, published }: Commit,
): Pick<PatchBody, "Own" | "Disown"> {
  const awaited = add.flatMap(({ Cases }) => (Cases ?? []).flatMap(({ Op, Chan }) => (Op === 1 && Chan ? [Chan] : [])));
  const made = effects.flatMap((effect) => (effect.kind === "make" ? [effect.make.Chan] : []));
  const closed = effects.flatMap((effect) => (effect.kind === "close" ? [effect.close.Chan] : []));
  const own = new Set([
    ...awaited.filter((chan) => typeof chan === "string" && (isPromiseOf(id, chan) || isInboxOf(id, chan))),
    ...published.keys(),
    ...made.filter((chan) => chan.startsWith(`${id}/`)),
    ...closed.filter((chan) => chan === inboxChannel(id)),
    // Older clients do not say it when they start a process.
    ...("result" in data ? ownChannels(id) : []),
  ]) as ReadonlySet<string>;
  return {
    ...(own.size > 0 && { Own: [...own].slice(0, namesMax) }),
    ...(disown.length > 0 && { Disown: disown.slice(0, namesMax) }),
  };
}
