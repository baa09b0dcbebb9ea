/**
 * The commands that end an operation before its answer, or take an answer back.
 */
import {
  cancelChild,
  interruptOne,
  leave,
  progressOf,
  settleUnread,
  type Open,
  type Run,
} from "../../../sdk/interpreter/for-code.js";
import type { Instance } from "../../../sdk/workflow/instance.js";
import { causedBy } from "../../../sdk/workflow/thrown.js";
import { Failure, SlctError } from "../../../sdk/values/errors.js";
import type { Operation } from "./branches.js";
import { bugAt } from "./errors.js";

/** @param timer the entry of the timer that has led to this. A retry must repeat it, or the code would interrupt again at once */
export function interrupt(
  instance: Instance,
  operation: Operation,
  timer: string | undefined,
  returnsValue = false,
): void {
  const { run } = instance;
  const open = openOf(run, operation);
  const error = causedBy(new Failure("it was interrupted", { code: "cancelled" }), ...(timer ? [timer] : []));
  const answer = open && interruptOne(run, open, error, returnsValue);
  if (answer === undefined) return;
  if (operation.child !== undefined) cancelChild(run, operation.child);
  instance.answer(answer);
}

export function drop(
  { run }: Instance,
  operation: Operation,
  { Return, Unread }: { readonly Return?: boolean; readonly Unread?: boolean },
): void {
  if (operation.received !== undefined && (Return ?? Unread)) settleUnread(run, operation.received, Return === true);
  const open = openOf(run, operation);
  if (open?.kind === "select") leave(run, open);
}

/** Breaks the run with the error of a schema. The runner then replays it, and the select waits for another value. */
export function refuse(
  { run, schemaErrors, turns }: Instance,
  operation: Operation | undefined,
  { Message, Place }: { readonly Message: string; readonly Place?: string },
): void {
  const cause = new SlctError("invalid_value", Message);
  // A value that a replay finds invalid was valid once, and the code has gone on with it.
  if (operation?.received !== undefined && !run.isReplay)
    schemaErrors.set(cause, { op: operation.received, progress: progressOf(run) });
  turns.break(bugAt(Place, { Message }, cause));
}

function openOf({ open, journal }: Run, { waits = [] }: Operation): Open | undefined {
  for (const entry of waits) {
    // A select that has refused values waits below its own name.
    let again = 1;
    while (journal.get(`${entry}.0.${again}`) && !open.has(`${entry}.0.${again}`)) again += 1;
    const found = open.get(entry) ?? open.get(`${entry}.0.${again}`);
    if (found) return found;
  }
  return undefined;
}
