/**
 * The errors for code that does not fit the journal. They name both sides and the line of the code.
 */
import { SlctError } from "../values/errors.js";
import { cancelSelect, prioritySelect, startSelect } from "../../protocol/run.js";
import { callSite, placeOf } from "./guard.js";
import type { Operations } from "./operations.js";
import { readRetrySelect, type Records } from "./records.js";

export function mismatch(id: string, op: string, recorded: string, asked: string): SlctError {
  const place = placeOf(callSite().stack);
  return new SlctError(
    "journal_mismatch",
    `process ${id}, operation ${op}: the journal has "${recorded}", the code now asks for "${asked}" (${place}). ` +
      "Give changed code a new version",
    { details: { Op: op, Recorded: recorded, Asked: asked, Place: place } },
  );
}

/** The journal or the state has an operation that the code did not ask for. @param last where the code has got to */
export function missingOperation(id: string, op: string, what: string, last: string): SlctError {
  return new SlctError(
    "journal_mismatch",
    `process ${id}, operation ${op}: the journal has "${what}", the code did not ask for anything there (${last}). ` +
      "Give changed code a new version",
    { details: { Op: op, Recorded: what, Place: last } },
  );
}

/** Finds a select that the state has and that the code does not ask for, with its label. */
export function unasked(records: Records, operations: Operations): readonly [string, string] | undefined {
  const steps = new Set(operations.steps().map(({ op }) => op));
  return [...records.registered].find(([id]) => {
    const op = readRetrySelect(id)?.op ?? id;
    // A select can be in the journal and in the state: the journal was stored while the lock was kept.
    const isKnown = operations.open.has(id) || steps.has(op) || records.journal.get(op) !== undefined;
    return (
      !isKnown &&
      ![startSelect, cancelSelect, prioritySelect].includes(id) &&
      !records.journal.isPast(id, records.loops)
    );
  });
}
