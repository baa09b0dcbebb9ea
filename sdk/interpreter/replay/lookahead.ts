/**
 * Foresees the entries that the code will get next, so that a host can send several results to its worker at once.
 *
 * Nothing that is stored depends on this: the run gets its results one by one, and the host checks each guess.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import { resultOwner } from "../../../protocol/frozen/names.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { readAs } from "../../../runs/format/format.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import { newEpoch } from "../rewind/epochs.ts";
import { entryOf } from "./journal.ts";
import type { Run } from "../run.ts";
import { moveOf } from "./since.ts";
import type { AttemptEnd } from "../steps/steps.ts";

export type ArrivedEnd = Pick<AttemptEnd, "op" | "result">;

/**
 * The entries of the results that have arrived, up to the first one that needs a decision, such as a failed attempt.
 * @param ends the ends of attempts that follow the agenda
 */
export function* arrivedEntries(run: Run, ends: Iterable<ArrivedEnd>): Iterable<JournalEntry> {
  if (!isPlain(run)) return;
  let { latestMs } = run.code.clock;
  for (const entry of untimedEntries(run, ends)) {
    if (entry === undefined) return;
    latestMs = Math.max(latestMs, readAs(entry, "wait")?.firedAt ?? run.worker.clockMs + run.worker.skewMs);
    yield Object.assign(entry, newEpoch(run), { now: latestMs });
  }
}

/** Whether the run keeps nothing that could reach the code between two results. */
function isPlain(run: Run): boolean {
  const keepsResults = run.attempts?.ended.size || run.takeover?.received.length || run.unused?.held.size;
  return run.phase.is === "running" && !keepsResults && !run.durable.addsCases && moveOf(run) === undefined;
}

function* untimedEntries(run: Run, ends: Iterable<ArrivedEnd>): Iterable<JournalEntry | undefined> {
  for (const item of run.code.agenda)
    if (item.kind !== "takeover") yield item.kind === "result" ? entryOfResult(run, item.result) : undefined;
  for (const end of ends) yield entryOfEnd(run, end);
}

/** Only the results of children and the places of takes come in large numbers. An earlier turn may withdraw a timer. */
function entryOfResult({ open }: Run, result: ResultOut): JournalEntry | undefined {
  const select = open.get(result.Select);
  const isKnown = result.Op === caseOps.take || resultOwner(String(result.Chan)) !== undefined;
  return isKnown && select?.kind === "select" ? entryOf(result, select.is) : undefined;
}

function entryOfEnd({ open }: Run, { op, result }: ArrivedEnd): JournalEntry | undefined {
  const step = open.get(op);
  if (step?.kind !== "step" || step.state !== "running" || step.aborted || step.isHeld) return undefined;
  return "value" in result ? { op, is: step.is, ...result, ...step.call } : undefined;
}
