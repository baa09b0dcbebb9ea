/**
 * Writes the events of a run, and guesses those that it has still to give. A guess is right only if it is the same text.
 */
import { caseOps } from "../../../../protocol/http/case-ops.ts";
import { isOperation, readEntry, type WaitEntry } from "../../../../runs/format/format.ts";
import { resultOwner } from "../../../../protocol/frozen/names.ts";
import { isInboxOf, isPromiseOf, isReceiptChannel, requestNameIn } from "../../../../protocol/names.ts";
import { parseLabel } from "../../../../runs/format/operation.ts";
import { placeName, type JournalEntry, type StoredSignal } from "../../../../runs/format/run.ts";
import { clockAfter, drawingEpoch, type Run } from "../../../../sdk/interpreter/for-code.ts";
import { readError } from "../../../../sdk/values/errors.ts";
import { shelvedIn } from "../../../../sdk/values/stored/shelf.ts";
import { wireErrorOf } from "../protocol/errors.ts";
import type { WorkerAnswer, Event } from "../protocol/messages.ts";

export function textOf(event: Event, { epoch, nowMs: At }: { readonly epoch: number; readonly nowMs: number }): string {
  const Epoch = epoch === 0 ? undefined : epoch;
  if (!("Op" in event)) return JSON.stringify({ ...event, At, Epoch });
  const { Op, Branch, Case, Value, Headers, By, From, Closed, Error, Returned, Writes } = event;
  const headers = Headers && Object.keys(Headers).length > 0 ? Headers : undefined;
  const outcome = { Op, Branch, Case, At, Value: Value ?? undefined, Headers: headers, Closed, Returned, Error, Epoch };
  return JSON.stringify(Object.assign(outcome, { Writes, From, By }));
}

/**
 * The turns that these entries will begin, as far as the entries tell them.
 * @param isHidden the code does not get the result of this operation as it is
 */
export function* guessedTurns(
  run: Run,
  entries: Iterable<JournalEntry>,
  isHidden: (op: string) => boolean,
): Iterable<string> {
  let { clock } = run.code;
  for (const entry of entries) {
    const read = readEntry(entry);
    if (!isOperation(entry.op) || isHidden(entry.op) || shelvedIn(entry)) return;
    clock = clockAfter(clock, entry, run.loops);
    const turn = { epoch: drawingEpoch(entry), nowMs: clock.turn.now };
    if (read.kind === "step" || read.kind === "loop") {
      const { result, error } = read;
      const Value = result?.lost === undefined ? result?.value : undefined;
      const Error = error && wireErrorOf(readError(error));
      yield `[${textOf({ Op: entry.op, Value, Error, Writes: entry.writes }, turn)}]`;
    } else if (read.kind === "wait" && read.refusal === undefined) {
      const outcome = outcomeOf(run.origin.id, entry, read);
      if (outcome === undefined) return;
      // A select that has refused a value waits again below its own name.
      const Op = entry.op.replace(/\.0\.\d+$/, "");
      yield `[${textOf(Object.assign(outcome, { Op, Case: read.case, Returned: entry.returned }), turn)}]`;
    }
  }
}

/** Whether a replay has an input that the code has refused, or has not seen yet. */
export function isUnaccepted(run: Run): boolean {
  const { isReplay, data } = run;
  const operations = [...data.journal, ...(data.begun ?? [])].map(({ op }) => op);
  const { attempts, loops } = run;
  const records = (attempts ? attempts.retries.size + attempts.ended.size : 0) + (loops?.frames.size ?? 0);
  const hasOpenWork = records > 0 || [...run.selects.registered.keys()].some(isOperation);
  const failure = data.retried?.error;
  const hasFailedLater = failure !== undefined && failure.code !== "invalid_value";
  return isReplay && !operations.some(isOperation) && !hasOpenWork && !hasFailedLater;
}

function outcomeOf(id: string, { op, is }: JournalEntry, wait: WaitEntry): Omit<WorkerAnswer, "Op"> | undefined {
  const operation = parseLabel(is);
  const { Op, Chan } = (operation?.kind === "select" && operation.cases[wait.case]) || {};
  const chan = String(Chan ?? "");
  const storedSignal = (wait.data ?? {}) as Partial<StoredSignal>;
  if (Op === caseOps.take) return { Value: placeName(op) };
  if (Op !== caseOps.recv) return Op !== undefined && wait.isOk ? {} : undefined;
  if (isInboxOf(id, chan) || requestNameIn(chan) !== undefined)
    return wait.isOk ? { Value: storedSignal.value, Headers: storedSignal.headers, By: storedSignal.by } : undefined;
  // The code gets the ID in a receipt without its namespace, which the journal does not tell.
  if (isReceiptChannel(chan)) return undefined;
  if (resultOwner(chan) !== undefined || isPromiseOf(id, chan))
    return wait.error ? { Error: wireErrorOf(readError(wait.error)) } : { Value: storedSignal.value };
  return { Value: wait.data, From: wait.from ?? undefined, Closed: wait.isOk ? undefined : true };
}
