/**
 * Loops. Only the carry of the iteration that runs is kept: with each iteration, everything that it asked for is dropped.
 */
import type { FailedIteration, JournalEntry, LoopFrame, Stored, WrittenError } from "../../protocol/run.js";
import type { Named, OpenLoop } from "./open.js";
import { addName, callsOf, endScope } from "./operations.js";
import { isCancelled, type Run } from "./run.js";
import { newScope, type Scope } from "./scope.js";
import { notePast, nowNotes, spanNotes } from "./notes.js";

/** JSON text of a failed iteration that is kept for a retry. A larger iteration begins again. */
const lastMax = 256 * 1024;

/** What a replay has to wait for at a loop: its recorded end, or a cancellation that came before its iteration. */
export function waitOfLoop({ journal, loops }: Run, loop: Named): OpenLoop | undefined {
  if (journal.get(loop.op) !== undefined) return { kind: "loop", ...loop };
  const untilCancelled = loops.get(loop.op)?.cancelled;
  return untilCancelled && !loop.thread.cancellation.reason ? { kind: "loop", ...loop, untilCancelled } : undefined;
}

/** Gives the variables the values with which the stored iteration began. */
export function resumeLoop({ loops, vars }: Run, { op }: Named): void {
  const kept = loops.get(op)?.vars;
  if (kept === undefined) return;
  for (const name of Object.keys(vars)) delete vars[name];
  Object.assign(vars, structuredClone(kept));
}

/** Records with what iteration `n` begins. */
export function keepCarry(run: Run, { op, thread }: Named, n: number, { value: carry, ...notes }: Stored): void {
  const vars = Object.keys(run.vars).length > 0 && { vars: { ...run.vars } };
  const cancelled = thread.cancellation.isUntold(thread) ? "untold" : true;
  const { t } = run.loops.get(op) ?? nowNotes(run);
  run.loops.set(op, {
    n,
    carry,
    ...notes,
    ...vars,
    ...(t !== undefined && { t }),
    ...(thread.cancellation.reason && { cancelled }),
  });
}

/** Until the loop ends, only its body may ask for operations of `scope`. */
export function beginIteration(run: Run, scope: Scope, { op }: Named): { frame: LoopFrame; iteration: Scope } {
  const frame = run.loops.get(op) as LoopFrame;
  scope.loop = op;
  return { frame, iteration: newScope(`${op}@${frame.n}`, scope.thread, scope) };
}

/** Drops all records of an iteration. Promises and processes that `next` knows by their IDs keep their channels. */
export function endIteration(run: Run, iteration: Scope, next?: unknown): void {
  notePast(run, dropIteration(run, iteration, next));
}

function dropIteration(run: Run, iteration: Scope, next: unknown): readonly JournalEntry[] {
  const inside = `${iteration.path}.`;
  endScope(run, iteration);
  const used = [...run.used].filter(([op]) => op.startsWith(inside));
  const known = used.length === 0 ? "" : (JSON.stringify(next) ?? "");
  for (const [, { id, chans }] of used)
    if (!known.includes(JSON.stringify(id).slice(1, -1))) for (const chan of chans) addName(run, "disowned", chan);
  for (const map of [run.used, run.stopped, run.loops, run.ended])
    for (const op of map.keys()) if (op.startsWith(inside)) map.delete(op);
  return run.journal.drop(iteration.path);
}

type LoopEnd = Stored | { readonly error: WrittenError; readonly causes: readonly string[] };

/** One entry takes the place of the loop. */
export function endLoop(run: Run, { op, is, thread }: Named, iteration: Scope, end: LoopEnd): void {
  const last = "error" in end &&
    (!isCancelled(run) || run.slot) && { last: failedIteration(run, op, iteration, end.causes) };
  const head = { op, is, ...spanNotes(run, run.loops.get(op)?.t) };
  const entry: JournalEntry = "error" in end ? { ...head, error: end.error, ...last } : { ...head, ...end };
  const dropped = dropIteration(run, iteration, "value" in end ? end.value : undefined);
  if (!last || last.last.journal.length === 0) notePast(run, dropped);
  run.loops.delete(op);
  leaveLoop(iteration.parent as Scope);
  run.journal.push({ ...entry, ...(thread.knowsOfEnd && thread.cancellation.reason && { told: true }) });
}

/** Lets the code around a loop ask for operations again. */
export function leaveLoop(scope: Scope): void {
  scope.loop = undefined;
}

function failedIteration(run: Run, loop: string, { path }: Scope, thrown: readonly string[]): FailedIteration {
  const [frame, inside] = [run.loops.get(loop) as LoopFrame, `${path}.`];
  const causes = thrown.length > 0 && { causes: thrown };
  const journal = run.journal.entries.filter(({ op }) => op.startsWith(inside));
  if (JSON.stringify(journal).length > lastMax) return { frame, journal: [], ...causes };
  const loops = Object.fromEntries([...run.loops].filter(([op]) => op.startsWith(inside)));
  return { frame, journal, loops, ...callsOf(run, inside), ...causes };
}
