/**
 * Workers up to 0.4.0 have not noted all that a rewind must know. This file tells what may be missing in their runs.
 */
import { caseOps } from "../../../protocol/case-ops.js";
import { cancelSelect } from "../../../protocol/frozen/names.js";
import { isInboxOf, isPromiseOf } from "../../../protocol/names.js";
import { errorOf, readAs } from "../../format/format.js";
import { hasFailedItem } from "../../format/maps.js";
import { labelOf, parseLabel } from "../../format/operation.js";
import type { JournalEntry, LoopNotes, PastEntry } from "../../format/run.js";
import type { Rewind } from "../rewind/rewind.js";
import { exchangeIn } from "../rewind/values.js";

/**
 * Whether the failure of a loop or a map, or the interruption of a map, may have aborted a step of which such a worker
 * has kept nothing. Its entries are those without `now`. A map may have no such entries, and then the end of its run
 * lacks `aborted`.
 */
export function mayHideAbortedStep({ view, data }: Rewind): boolean {
  const { journal, aborted } = data;
  const isUnnoted = view.done !== undefined && aborted === undefined && journal.every(({ now }) => now === undefined);
  if (isUnnoted && hasFailedItem(data)) return true;
  const hasMap = journal.some(({ is }) => is === labelOf({ kind: "map" }));
  const isFailure = (entry: JournalEntry) =>
    entry.op === cancelSelect || (readAs(entry, "step", "wait") && errorOf(entry));
  const hasFailedMap = hasMap && journal.some(isFailure);
  // A retry removes the entry of a failed compensation, which may have been the only one of such a worker.
  if (hasFailedMap && !aborted?.length && data.retried?.isOwed) return true;
  const mayHaveAborted = (entry: JournalEntry) =>
    readAs(entry, "loop")?.failedIteration ?? (hasFailedMap && readAs(entry, "step"));
  return journal.some((entry) => entry.now === undefined && mayHaveAborted(entry));
}

/**
 * The entries of the timeline that a loop may have left unnoted. After a rewind, the timeline still has the iterations
 * that it has dropped, under the same operations. If a newer worker has noted the loop, those are left out.
 */
function pastSince({ data }: Rewind, { now, t: beganMs }: LoopNotes): readonly PastEntry[] {
  const entries = data.past?.entries ?? [];
  if (now === undefined || beganMs === undefined) return entries;
  return entries.filter(({ t = Infinity, ms = 0 }) => t + ms > beganMs);
}

/** The promises that the finished iterations of a loop have read, as far as the timeline still has their waits. */
export function unnotedPromises(plan: Rewind, loop: string, notes: LoopNotes): string[] {
  const entries = pastSince(plan, notes).filter(({ op }) => op.startsWith(`${loop}@`));
  return entries.flatMap((entry) => {
    const wait = readAs(entry, "wait");
    const operation = parseLabel(entry.is);
    const chan = wait && operation?.kind === "select" ? operation.cases[wait.case]?.Chan : undefined;
    return typeof chan === "string" && isPromiseOf(plan.view.ownId, chan) ? [chan] : [];
  });
}

/**
 * Counts the signals that the finished iterations of these loops have received without noting them. The timeline still
 * has their last signals, so the count is a lower bound.
 */
export function unnotedSignals(plan: Rewind, loops: ReadonlyMap<string, LoopNotes>): number {
  const unnoted = [...loops].filter(([, { received, lostValues }]) => (received ?? lostValues) === undefined);
  return unnoted.reduce((sum, [loop, notes]) => sum + pastSignals(plan.view.ownId, pastSince(plan, notes), loop), 0);
}

/** Counts the signals that the timeline of the run `id` shows in the finished iterations of a loop. */
export function pastSignals(id: string, entries: readonly PastEntry[], loop: string): number {
  const isSignal = (entry: PastEntry) => {
    const exchange = readAs(entry, "wait") && exchangeIn(entry as JournalEntry);
    return exchange?.Op === caseOps.recv && isInboxOf(id, String(exchange.Chan));
  };
  return entries.filter((entry) => entry.op.startsWith(`${loop}@`) && isSignal(entry)).length;
}
