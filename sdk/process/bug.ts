/**
 * Tells an outcome of process code from a bug in it. An outcome ends the process. A bug pauses it, so that it continues
 * from its journal when the code is mended.
 */
import { Failure, isSlctError, readError, SlctError, writeError } from "../values/errors.js";
import { bugReason, type WrittenError } from "../../protocol/run.js";
import { placeOf, userFrames } from "./guard.js";

/** The most lines of a stack that are shown. */
const framesMax = 5;

/** What the bodies of loops threw, by the Failure that the code around the loop gets. */
const bugs = new WeakMap<Failure, unknown>();

/**
 * Errors of `p` with which other code can go on: a newer version knows the process, or catches the value that somebody has sent to a
 * channel with a schema.
 */
const mendable: ReadonlySet<string> = new Set(["unknown_process", "invalid_value"]);

/** Whether `thrown` ends a process: a {@link Failure}, or an error of `p` itself, such as `closed`. */
export function isOutcome(thrown: unknown): boolean {
  return thrown instanceof Failure ? !bugs.has(thrown) : thrown instanceof SlctError && !mendable.has(thrown.code);
}

/** The error that pauses a process whose code has thrown `thrown`: with its line, and the stack below it. */
export function bugOf(thrown: unknown): SlctError {
  const cause = thrown instanceof Failure ? (bugs.get(thrown) ?? thrown) : thrown;
  if (isSlctError(cause, "unknown_process")) return cause;
  const stack = cause instanceof Error ? cause.stack : undefined;
  const frames = userFrames(stack).slice(0, framesMax);
  const place = frames.length === 0 ? "" : ` (${placeOf(stack)})`;
  const name = cause instanceof Error && !(cause instanceof Failure) ? `${cause.name}: ` : "";
  const message = `${bugReason}${name}${writeError(cause).message}${place}`;
  return new SlctError("bug", [message, ...frames].join("\n"), { cause });
}

export function writeLoopError(thrown: unknown): WrittenError {
  return { ...writeError(thrown), ...(!isOutcome(thrown) && { bug: true }) };
}

/** @param thrown what the body threw. Undefined in a replay, which has only what was written */
export function readLoopError(written: WrittenError, thrown?: unknown): Failure {
  const failure = readError(written);
  if (written.bug) bugs.set(failure, thrown ?? failure);
  return failure;
}
