/** The runs, states and channels that the SDK keeps for its own use: which filters reach them, and which changes they refuse. */
import { isOfLimit, limitType } from "../../protocol/frozen/limits.ts";
import { namespaceOf, splitId } from "../../protocol/frozen/names.ts";
import { isInboxOf, isPrivateTo, isPromiseOf, ownerOf, requestNameIn } from "../../protocol/names.ts";
import { messageName, prefixOf, scheduleName, typeOf } from "../../protocol/names.ts";

export type Change =
  "cancel" | "terminate" | "retry" | "reset" | "settle" | "tell" | "fork" | "restart" | "pause" | "delete";

interface Internal {
  /** What such a run is, and what to do instead of a change. */
  readonly advice: string;
  readonly allows: readonly Change[];
}

/** A run of a schedule that waits for the earlier ones is a run of the workflow with this name. */
export const queuedName = `${scheduleName}.queued`;

const forSchedules = "Use pause, resume or remove of schedules(client) instead.";
const forLimits = "enforces a limit. Change the limit with slct limit set, or terminate the runs that hold it.";

const internals = new Map<string, Internal>([
  // A user must delete the states of idle limits before a downgrade, so that change stays allowed.
  [limitType, { advice: forLimits, allows: ["delete"] }],
  [scheduleName, { advice: `is a schedule. ${forSchedules}`, allows: [] }],
  [messageName(scheduleName), { advice: `is a message that a schedule needs. ${forSchedules}`, allows: ["restart"] }],
  // `trigger` returns the ID of such a run, so its caller manages it like the run that it stands for.
  [
    queuedName,
    {
      advice: "holds back a run of a schedule. Fork the run that it starts instead.",
      allows: ["cancel", "terminate", "retry", "restart", "pause", "delete"],
    },
  ],
]);

/** Why nobody may make this change to the state `id`, and what to do instead. Undefined if the change is allowed. */
export function objectionToChange(id: string, change: Change): string | undefined {
  const internal = internals.get(typeOf(splitId(id).id));
  if (internal === undefined || internal.allows.includes(change)) return undefined;
  return `You cannot ${change} ${id}: it ${internal.advice}`;
}

/** Whether this is a schedule, a message to one, or a run that holds back one of its runs. */
export function isOfSchedule(id: string): boolean {
  const type = typeOf(splitId(id).id);
  return type !== limitType && internals.has(type);
}

export interface NameFilter {
  readonly type?: string | undefined;
  readonly prefix?: string | undefined;
}

/** Whether a list or an action with this filter leaves out the run `id`, because that belongs to the SDK. */
export function isHiddenFrom(filter: NameFilter, id: string): boolean {
  return internals.has(typeOf(splitId(id).id)) && !asksForInternal(filter);
}

/** The prefixes of the internal runs that match this filter but are hidden, in the namespace of the filter's prefix. */
export function hiddenPrefixes(filter: NameFilter): string[] {
  const { type, prefix = "" } = filter;
  if (type !== undefined || asksForInternal(filter)) return [];
  const all = Array.from(internals.keys(), (name) => namespaceOf(prefix) + prefixOf(name));
  return all.filter((one) => one.startsWith(prefix));
}

function asksForInternal({ type = "", prefix = "" }: NameFilter): boolean {
  return [type, prefix].some((name) => splitId(name).id.startsWith("slct."));
}

export type ChannelChange = "send" | "receive" | "close";

/**
 * What a person can do to a channel without breaking a run. The SDK alone knows the format of the values of an internal
 * channel, such as the result of a run, so that allows nothing.
 */
export function changesByHand(chan: string): readonly ChannelChange[] {
  if (isOfLimit(chan)) return [];
  const owner = ownerOf(chan);
  // The ID of a run has a slash, so `jobs/result` is a channel like any other.
  if (!owner?.includes("/")) return ["send", "receive", "close"];
  if (isPromiseOf(owner, chan) || (isInboxOf(owner, chan) && requestNameIn(chan) === undefined)) return ["send"];
  return isPrivateTo(owner, chan) && !chan.endsWith("/heartbeat") ? ["send", "receive", "close"] : [];
}

export function isInternalChannel(chan: string): boolean {
  return changesByHand(chan).length === 0;
}
