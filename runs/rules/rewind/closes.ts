/**
 * Decides about the channels that the dropped entries have closed. The code closes them again, and must not fail because
 * of its own earlier close. A cancellation and the resolution of a promise are closes too.
 */
import { caseOps } from "../../../protocol/http/case-ops.js";
import { cancelChannel } from "../../../protocol/frozen/names.js";
import { isPrivateTo, isPromiseOf } from "../../../protocol/names.js";
import { readAs } from "../../format/format.js";
import { parseLabel } from "../../format/operation.js";
import type { JournalEntry } from "../../format/run.js";
import type { Rewind } from "./rewind.js";
import { exchangeIn, hasOwnId, withFailedIterations } from "./values.js";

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

/** The channel that this entry has failed to close, because it was closed already. */
export function refusedCloseIn(entry: JournalEntry): string | undefined {
  const operation = readAs(entry, "effect")?.refusal?.code === "closed" ? parseLabel(entry.is) : undefined;
  return operation?.kind === "close" ? operation.chan : undefined;
}

/** The private channels that open again. That empties them, so a channel stays closed if the kept part has sent to it. */
export function reopenedChannels(plan: Rewind): string[] {
  const { ownId } = plan.view;
  const own = closedByDropped(plan).filter((chan) => isPrivateTo(ownId, chan) && !isPromiseOf(ownId, chan));
  if (own.length === 0) return [];
  const exchanges = plan.journal.flatMap((entry) => exchangeIn(entry) ?? []);
  const fed = new Set(exchanges.flatMap(({ Op, Chan }) => (Op === caseOps.send ? [Chan] : [])));
  return own.filter((chan) => !fed.has(chan));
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
