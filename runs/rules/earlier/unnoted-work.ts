/**
 * Workers up to 0.4.0 have not noted all that a rewind must know. This file tells what may be missing in their runs.
 */
import { caseOps } from "../../../protocol/case-ops.js";
import { cancelSelect } from "../../../protocol/frozen/names.js";
import { isInboxOf, isPromiseOf } from "../../../protocol/names.js";
import { errorOf, readAs } from "../../format/format.js";
import { hasFailedItem } from "../../format/maps.js";
import { labelOf, parseLabel } from "../../format/operation.js";
import {
  marks,
  type JournalEntry,
  type LoopNotes,
  type Past,
  type PastEntry,
  type Received,
} from "../../format/run.js";
import type { Rewind } from "../rewind/rewind.js";
import { exchangeIn } from "../rewind/values.js";

/**
 * Whether the failure of a loop, a map or a scope, or the interruption of a map, may have aborted a step of which such a
 * worker has kept nothing. Its entries are those without `now`. A map or a scope may have no such entries, and then the end
 * of its run lacks `aborted`. A scope leaves no entry of its own, so each branch counts as one.
 */
export function mayHideAbortedStep({ view, data }: Rewind): boolean {
  const { journal, aborted } = data;
  const isOldEnd = view.done !== undefined && aborted === undefined && journal.every(({ now }) => now === undefined);
  const isInBranch = ({ op }: JournalEntry) => op.includes(".");
  const hasFailedWithBranch = journal.some(isInBranch) && journal.some(({ op }) => op === marks.failed);
  if (isOldEnd && (hasFailedItem(data) || hasFailedWithBranch)) return true;
  const hasMap = journal.some(({ is }) => is === labelOf({ kind: "map" }));
  const isFailure = (entry: JournalEntry) =>
    entry.op === cancelSelect || (readAs(entry, "step", "wait") && errorOf(entry));
  const hasFailedMap = hasMap && journal.some(isFailure);
  // A retry removes the entry of a failed compensation, which may have been the only one of such a worker.
  if (hasFailedMap && !aborted?.length && data.retried?.isOwed) return true;
  const mayHaveAborted = (entry: JournalEntry) => {
    if (readAs(entry, "loop")?.failedIteration) return true;
    return readAs(entry, "step") && (hasFailedMap || (isInBranch(entry) && errorOf(entry)));
  };
  return journal.some((entry) => entry.now === undefined && mayHaveAborted(entry));
}

/** A newer worker writes `now` into each loop. It then also notes what an older one has left out: see {@link tracesInPast}. */
export function isUnnoted({ now }: LoopNotes): boolean {
  return now === undefined;
}

/**
 * What the timeline of the run `id` still shows of the finished iterations of a loop. It has only their last signals, so
 * the count is a lower bound. It also keeps the iterations that a rewind has dropped, so only an unnoted loop may use it.
 *
 * The timeline shows nothing of a loop in a map, or of a run with `keep: "result"`. If such a loop waits for a signal
 * after its first iteration, it counts as having received one.
 *
 * @param current the operations that the run has now, both open and finished ones
 */
export function tracesInPast(
  id: string,
  past: Past | undefined,
  loop: string,
  current: readonly Pick<JournalEntry, "op" | "is">[] = [],
): Received {
  const waits = (past?.entries ?? []).filter((entry) => entry.op.startsWith(`${loop}@`) && readAs(entry, "wait"));
  const isInLaterIteration = (op: string) => op.startsWith(`${loop}@`) && !op.startsWith(`${loop}@0.`);
  if (waits.length === 0 && current.some(({ op, is }) => isInLaterIteration(op) && waitsForSignal(id, is)))
    return { lostValues: 1 };
  const lostValues = waits.filter((entry) => isSignal(id, entry)).length;
  const promises = waits.map(firedChannelOf).filter((chan) => isPromiseOf(id, chan));
  return { ...(lostValues > 0 && { lostValues }), ...(promises.length > 0 && { promises }) };
}

/** The same for a loop that a rewind drops. The result is empty if a newer worker has noted that loop. */
export function unnotedTraces({ view, data, open }: Rewind, loop: string, notes: LoopNotes): Received {
  return isUnnoted(notes) ? tracesInPast(view.ownId, data.past, loop, [...data.journal, ...open]) : {};
}

function waitsForSignal(id: string, label: string): boolean {
  const operation = parseLabel(label);
  const cases = operation?.kind === "select" ? operation.cases : [];
  return cases.some(({ Op, Chan }) => Op === caseOps.recv && isInboxOf(id, String(Chan)));
}

function isSignal(id: string, entry: PastEntry): boolean {
  const exchange = exchangeIn(entry as JournalEntry);
  return exchange?.Op === caseOps.recv && isInboxOf(id, String(exchange.Chan));
}

function firedChannelOf(entry: PastEntry): string {
  const wait = readAs(entry, "wait");
  const operation = parseLabel(entry.is);
  const chan = wait && operation?.kind === "select" ? operation.cases[wait.case]?.Chan : undefined;
  return typeof chan === "string" ? chan : "";
}
