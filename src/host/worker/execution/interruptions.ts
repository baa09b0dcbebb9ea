/**
 * The commands that end an operation before its answer, or take an answer back.
 */
import {
  cancelChild,
  interruptedText,
  interruptOne,
  leave,
  noteTimedOutValue,
  progressOf,
  settleUnread,
  noteIfDropped,
  noteDroppedValues,
  type Open,
  type OpenStep,
  type Run,
} from "../../../../sdk/interpreter/for-code.ts";
import { isInboxOf } from "../../../../protocol/names.ts";
import { exchangeIn } from "../../../../runs/rules/rewind/values.ts";
import type { Instance } from "../../../../sdk/workflow/replay/instance.ts";
import { causedBy } from "../../../../sdk/workflow/replay/thrown.ts";
import { Failure, SlctError } from "../../../../sdk/values/errors.ts";
import type { Operation } from "./branches.ts";
import { bugAt } from "../protocol/errors.ts";

interface Interruption {
  /** The entry of the timer that has led to this. A retry must repeat it, or the code would interrupt again at once. */
  readonly timer: string | undefined;
  /** The entry of the operation just before the interrupted one, if that has received a value. */
  readonly receive: string | undefined;
  readonly returnsValue: boolean | undefined;
}

export function interrupt(
  instance: Instance,
  operation: Operation,
  { timer, receive, returnsValue }: Interruption,
): void {
  const { run } = instance;
  const open = openOf(run, operation);
  const error = causedBy(new Failure(interruptedText, { code: "cancelled" }), ...(timer ? [timer] : []));
  const isUnbegun = open?.kind === "step" && !hasBegun(run, open);
  const answer = open && interruptOne(run, open, error, returnsValue);
  if (isUnbegun && timer && receive && isSetBefore({ timer, receive })) noteTimedOutValue(run, receive);
  if (answer === undefined) return;
  if (receive) noteIfDropped(run, receive, [answer.open]);
  if (timer) noteTimeout(run, timer, answer.open);
  if (operation.child !== undefined) cancelChild(run, operation.child);
  instance.answer(answer);
}

/** A timeout stops the code behind its timer, with the branches that this code awaits. */
function noteTimeout(run: Run, timer: string, open: Open): void {
  const prefix = timer.replace(/\d+$/, "");
  const stops = (branch: string) => `${branch}.`.startsWith(prefix);
  noteDroppedValues(run, [open], stops, (receive) => isSetBefore({ timer, receive }));
}

function hasBegun({ attempts }: Run, { op, state }: OpenStep): boolean {
  return state === "running" || (attempts !== undefined && (attempts.retries.has(op) || attempts.ended.has(op)));
}

/** Whether the branch of the receive has set the timer before it, so that the timer is a timeout around it. */
function isSetBefore({ timer, receive }: { readonly timer: string; readonly receive: string }): boolean {
  const branchOf = (op: string) => op.replace(/\d+$/, "");
  // A select that has refused values waits below its own name.
  const select = receive.replace(/\.0\.\d+$/, "");
  const { length } = branchOf(timer);
  return branchOf(timer) === branchOf(select) && Number(timer.slice(length)) < Number(select.slice(length));
}

export function drop(
  { run, unanswered }: Instance,
  operation: Operation,
  {
    Return,
    Unread,
    Unanswered,
  }: { readonly Return?: boolean; readonly Unread?: boolean; readonly Unanswered?: boolean },
  timer: string | undefined,
): void {
  if (operation.received !== undefined && (Return ?? Unread)) settleUnread(run, operation.received, Return === true);
  const request = Unanswered && unanswered?.get(operation.received ?? "");
  if (request) request.holder = undefined;
  const open = openOf(run, operation);
  if (open?.kind !== "select") return;
  // The code drops a sleep that a timeout ends. But it also drops each timer that it no longer needs.
  if (timer) noteTimeout(run, timer, open);
  leave(run, open);
}

/**
 * Breaks the run with the error of a schema. After a signal or a request, the runner then replays the run, and the select
 * waits for another one. The value of any other channel must not be lost, so it pauses the run.
 */
export function refuse(
  instance: Instance,
  operation: Operation | undefined,
  { Message, Place }: { readonly Message: string; readonly Place?: string },
): void {
  const { run, turns } = instance;
  const cause = new SlctError("invalid_value", Message);
  // A value that a replay finds invalid was valid once, and the code has gone on with it.
  const entry = run.isReplay ? undefined : run.journal.get(operation?.received ?? "");
  if (entry && isInboxOf(run.origin.id, String(exchangeIn(entry)?.Chan)))
    (instance.schemaErrors ??= new WeakMap()).set(cause, { op: entry.op, progress: progressOf(run) });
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
