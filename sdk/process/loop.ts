/**
 * Loops. Only the carry of the iteration that runs is kept: with each iteration, everything that it asked for is dropped.
 */
import { restore } from "../values/json.js";
import type { FailedIteration, JournalEntry, LoopFrame } from "../../protocol/run.js";
import { readLoopError, writeLoopError } from "./bug.js";
import type { LoopDone } from "./context.js";
import type { Host } from "./host.js";
import { newScope, type Scope } from "./journal.js";
import { never, outcomeOf } from "./step.js";
import { causedBy, causesOf } from "./causes.js";

type Body<C, R> = (carry: C, iteration: Scope) => PromiseLike<C | LoopDone<R>>;

/** JSON text of a failed iteration that is kept for a retry. A larger iteration begins again. */
const lastMax = 256 * 1024;

export async function runLoop<C, R>(scope: Scope, host: Host, first: C, body: Body<C, R>): Promise<R> {
  const { operations, program } = host;
  const { journal, loops } = operations.records;
  if (operations.mustStop(scope)) return never();
  const label = "loop";
  const op = operations.name(scope, label);
  if (journal.get(op) !== undefined) {
    return outcomeOf(await operations.wait(op, scope, (asked) => ({ kind: "loop", label, ...asked }))) as R;
  }
  const frame = loops.get(op);
  if (frame?.cancelled && !scope.thread.cancellation.signal.aborted) {
    const untilCancelled = frame.cancelled;
    await operations.wait(op, scope, (asked) => ({ kind: "loop", label, untilCancelled, ...asked }));
  }
  const keep = (n: number, next: unknown) => void loops.set(op, frameOf(n, next, scope, host));
  if (frame === undefined) keep(0, first);
  else if (frame.vars) {
    for (const name of Object.keys(program.vars)) delete program.vars[name];
    Object.assign(program.vars, structuredClone(frame.vars));
  }
  scope.loop = op;
  const end = (iteration: Scope, entry: JournalEntry) => {
    operations.drop(iteration, "value" in entry ? entry.value : undefined);
    loops.delete(op);
    scope.loop = undefined;
    const { cancellation, knowsOfEnd } = scope.thread;
    journal.push({ ...entry, ...(knowsOfEnd && cancellation.signal.aborted && { told: true }) });
  };
  for (;;) {
    const { n, carry, none, dates } = loops.get(op) as LoopFrame;
    const iteration = newScope(`${op}@${n}`, scope.thread, scope);
    let next: C | LoopDone<R>;
    try {
      next = await body(
        structuredClone(restore(program.values.visible({ value: carry, none, dates }))) as C,
        iteration,
      );
    } catch (thrown) {
      const error = writeLoopError(thrown);
      const inner = causesOf(thrown);
      const causes = inner.length > 0 && { causes: inner };
      const last = !program.isCancelled && { last: { ...failedIteration(op, iteration, host), ...causes } };
      end(iteration, { op, is: label, error, ...last });
      throw causedBy(readLoopError(error, thrown), op);
    }
    if (isLoopDone<R>(next)) {
      const value = program.values.stored(next.value, "what a loop ends with");
      end(iteration, { op, is: label, ...value });
      return restore(program.values.visible(value)) as R;
    }
    operations.drop(iteration, next);
    keep(n + 1, next);
  }
}

function failedIteration(loop: string, { path }: Scope, { operations, program }: Host): FailedIteration {
  const { journal, loops } = operations.records;
  const [frame, inside] = [loops.get(loop) as LoopFrame, `${path}.`];
  const own = journal.entries.filter(({ op }) => op.startsWith(inside));
  if (JSON.stringify(own).length > lastMax) return { frame, journal: [] };
  const inner = Object.fromEntries([...loops].filter(([op]) => op.startsWith(inside)));
  return { frame, journal: own, loops: inner, ...program.callsOf(operations.open, inside) };
}

function frameOf(n: number, next: unknown, { thread }: Scope, { program }: Host): LoopFrame {
  const kept = { ...program.vars };
  const vars = Object.keys(kept).length > 0 && { vars: kept };
  const { value: carry, ...notes } = program.values.stored(next, "the carry of a loop");
  const cancelled = thread.cancellation.isUntold(thread) ? "untold" : true;
  return { n, carry, ...notes, ...vars, ...(thread.cancellation.signal.aborted && { cancelled }) };
}

export function loopDone<R>(value: R): LoopDone<R> {
  return { done: true, value, [doneMark]: true } as LoopDone<R>;
}

function isLoopDone<R>(value: unknown): value is LoopDone<R> {
  return typeof value === "object" && value !== null && doneMark in value;
}

/** Marks the end of a loop, because a carry may look like a {@link LoopDone}. */
const doneMark = Symbol("loop done");
