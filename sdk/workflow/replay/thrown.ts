/**
 * What an error of workflow code means. An outcome ends the run, which stores the operations that the error came from,
 * so that a retry repeats exactly those. A bug pauses the run, so that it continues from its journal when the code is
 * corrected.
 */
import type { Run } from "../../interpreter/for-code.ts";
import { Failure, isSlctError, readError, SlctError } from "../../values/errors.ts";
import type { WrittenError } from "../../../runs/format/run.ts";
import { marks } from "../../../runs/format/run.ts";
import { bugReason } from "../../../runs/format/pauses.ts";
import { errorOut } from "../../../runs/views/summary.ts";
import { traceLines } from "../../../runs/format/values/trace.ts";
import { lineIn, writeThrown } from "../../values/frames.ts";

/** What the bodies of loops threw, by the Failure that the code around the loop gets. */
const bugs = new WeakMap<Failure, unknown>();

/**
 * These errors of `p` pause the run, because corrected code could continue it: a newer version may know the workflow, may
 * catch the error for an invalid value in a channel, or may not make the wrong call.
 */
const mendable: ReadonlySet<string> = new Set([
  "unknown_process",
  "invalid_value",
  "bad_id",
  "bad_request",
  "exists",
  "not_durable",
  "too_large",
]);

/** Whether `thrown` ends a run: a {@link Failure}, or an error of `p` itself, such as `closed`. */
export function isOutcome(thrown: unknown): boolean {
  return thrown instanceof Failure ? !bugs.has(thrown) : thrown instanceof SlctError && !mendable.has(thrown.code);
}

const classesOfLanguage = [TypeError, RangeError, ReferenceError, SyntaxError];

/**
 * Whether `thrown` is a bug even in a tool or the handler of an object, which may throw a plain `Error` for its caller. The
 * language gives its errors no cause, while `fetch` reports a broken connection as a `TypeError` with one.
 */
export function isErrorOfLanguage(thrown: unknown): thrown is Error {
  return classesOfLanguage.some((one) => thrown instanceof one && thrown.cause === undefined);
}

/** Whether `thrown` fails the run. An error of `p` has failed it for good if the run has begun to compensate. */
export function failsRun({ journal }: Run, thrown: unknown): boolean {
  const hasFailed = (journal.get(marks.failed) ?? journal.get(marks.undo)) !== undefined;
  return isOutcome(thrown) || (hasFailed && thrown instanceof SlctError);
}

/** The error that pauses a run whose code has thrown `thrown`. Its message has the line, and the stack below it. */
export function bugOf(thrown: unknown): SlctError {
  const cause = thrown instanceof Failure ? (bugs.get(thrown) ?? thrown) : thrown;
  if (isSlctError(cause, "unknown_process")) return cause;
  const error = writeThrown(cause);
  const line = error.frames && lineIn((cause as Error).stack);
  const name = error.class ?? (cause instanceof Error && !(cause instanceof Failure) ? cause.name : undefined);
  const message = `${bugReason}${name === undefined ? "" : `${name}: `}${error.message}`;
  const lines = line === undefined ? [message] : [`${message} (${line})`, ...traceLines(errorOut(error))];
  return new SlctError("bug", lines.join("\n    "), { cause });
}

export function writeLoopError(thrown: unknown): WrittenError {
  return { ...writeThrown(thrown), ...(!isOutcome(thrown) && { bug: true }) };
}

/** @param thrown what the body threw. Undefined in a replay, which has only what was written */
export function readLoopError(written: WrittenError, thrown?: unknown): Failure {
  const failure = readError(written);
  if (written.bug) bugs.set(failure, thrown ?? failure);
  return failure;
}

const origins = new WeakMap<object, readonly string[]>();
/** The most errors that {@link causesOf} visits through `cause` and `errors`. */
const errorsMax = 2048;

export function causedBy<E>(error: E, ...ops: readonly string[]): E {
  if (typeof error === "object" && error !== null && ops.length > 0) origins.set(error, ops);
  return error;
}

/**
 * Names an operation that a closed channel or the service has refused. A retry of a compensation must try it again, and a
 * settlement can skip it, because such a run cannot go back to another point.
 */
export function causedInCompensation<E>({ run }: { readonly run: Run }, error: E, op: string): E {
  return run.phase.is === "compensating" ? causedBy(error, op) : error;
}

/** The operations whose errors `thrown` is or wraps: by identity, through `cause` and `errors`, never by their text. */
export function causesOf(thrown: unknown): readonly string[] {
  const errors = new Set([thrown]);
  const ops = new Set<string>();
  for (const error of errors) {
    if (typeof error !== "object" || error === null || errors.size > errorsMax) continue;
    const { cause, errors: parts } = error as { readonly cause?: unknown; readonly errors?: unknown };
    const own = origins.get(error);
    if (own) for (const op of own) ops.add(op);
    else for (const one of [cause, ...(Array.isArray(parts) ? (parts as unknown[]) : [])]) errors.add(one);
  }
  return [...ops];
}
