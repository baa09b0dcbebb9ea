/**
 * Decides about the channels that the dropped entries have closed. The code closes them again, and must not fail because
 * of its own earlier close. A cancellation and the resolution of a promise are closes too.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { cancelChannel } from "../../../protocol/frozen/names.ts";
import type { Json, ResultOut } from "../../../protocol/http/responses.ts";
import { isOpaque } from "../../../protocol/large-values.ts";
import { isPrivateTo, isPromiseOf } from "../../../protocol/names.ts";
import { readAs } from "../../format/format.ts";
import { parseLabel } from "../../format/operation.ts";
import type { JournalEntry } from "../../format/run.ts";
import { hashOfInput } from "../../format/values/input-hash.ts";
import type { Rewind } from "./rewind.ts";
import { channelsUsed, hasOwnId, withFailedIterations } from "./values.ts";

/** Each commit repeats the closed channels, so a run keeps at most this many. */
const closedMax = 50;

/** The channels that stay closed, because others may have seen that. */
export function stayClosed(plan: Rewind): string[] {
  const reopened = new Set(reopenedChannels(plan));
  const closed = closedByDropped(plan).filter((chan) => !reopened.has(chan));
  // A compensation that cancels a cancelled run has what it wants. Any other close may have a value that is lost.
  const refused = plan.way === "compensate" ? plan.removed.flatMap((entry) => refusedCloseIn(entry) ?? []) : [];
  const cancelled = refused.filter((chan) => chan.endsWith(cancelChannel("")));
  const skipped = plan.skipped === undefined ? [] : [plan.skipped];
  return [...new Set([...(plan.data.retried?.closed ?? []), ...closed, ...cancelled, ...skipped])].slice(-closedMax);
}

/**
 * A fingerprint of the value of a close. Undefined if it has a large or an encoded value, whose stored form differs each
 * time.
 */
export function printOfClose(value: Json | undefined): string | undefined {
  return hasOpaque(value) ? undefined : hashOfInput({ input: value ?? null });
}

function hasOpaque(value: unknown): boolean {
  return isOpaque(value) || (typeof value === "object" && value !== null && Object.values(value).some(hasOpaque));
}

/** The channel that this entry has failed to close, because it was closed already. */
export function refusedCloseIn(entry: JournalEntry): string | undefined {
  const operation = readAs(entry, "effect")?.refusal?.code === "closed" ? parseLabel(entry.is) : undefined;
  return operation?.kind === "close" ? operation.chan : undefined;
}

/** The private channels that open again. That empties them, so one stays closed if the kept part has left a value there. */
export function reopenedChannels(plan: Rewind): string[] {
  const own = closedByDropped(plan).filter((chan) => isOwnChannel(plan, chan));
  return own.filter((chan) => !hasUnmatchedSends(plan, chan));
}

/** The private channels to which the part that repeats has sent. */
export function refedChannels(plan: Rewind): string[] {
  const sent = plan.way === "repeat" ? channelsUsed([...plan.removed, ...plan.compensating], caseOps.send) : [];
  return [...new Set(sent)].filter((chan) => isOwnChannel(plan, chan));
}

/**
 * The private channels to which the code sends again, although a value of the kept part is still on its way there.
 * Nothing tells that value from those that the code repeats.
 */
export function splitChannels(plan: Rewind): string[] {
  return refedChannels(plan).filter((chan) => hasUnmatchedSends(plan, chan));
}

/** Whether the kept part has sent to the channel, and has not received as many values from it. */
function hasUnmatchedSends({ journal }: Rewind, chan: string): boolean {
  const count = (side: ResultOut["Op"]) => channelsUsed(journal, side).filter((one) => one === chan).length;
  return count(caseOps.send) > 0 && count(caseOps.send) !== count(caseOps.recv);
}

function isOwnChannel({ view: { ownId } }: Rewind, chan: string): boolean {
  return isPrivateTo(ownId, chan) && !isPromiseOf(ownId, chan);
}

function closedByDropped({ data, removed, compensating, aside, way }: Rewind): string[] {
  const entries = way === "repeat" ? [...removed, ...compensating] : removed.filter(({ op }) => aside.has(op));
  const dropped = withFailedIterations(entries);
  // The next start of such a child has another ID.
  const replaced = dropped.filter((entry) => entry.child !== undefined && !hasOwnId(data.seed, entry));
  const cancellations = new Set(replaced.map(({ child = "" }) => cancelChannel(child)));
  return dropped.flatMap((entry) => {
    const effect = readAs(entry, "effect");
    const operation = effect && !effect.refusal && !entry.answer ? parseLabel(entry.is) : undefined;
    return operation?.kind === "close" && !cancellations.has(operation.chan) ? [operation.chan] : [];
  });
}
