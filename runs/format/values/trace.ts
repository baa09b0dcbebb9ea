/**
 * The trace of an error: its class and the stack frames of the user's code, also those of its causes.
 *
 * A trace tells how a program is built. It is for people who may read the run, so code that passes an error on to others removes it.
 */
import { present } from "../../../protocol/frozen/present.ts";
import type { WrittenError } from "../run.ts";
import type { ErrorOut, RunOut } from "../../../protocol/http/runs.ts";
import { shortened } from "./shorten.ts";

export type Trace = Pick<WrittenError, "class" | "frames">;

/** An error keeps its causes to this depth. */
export const causesMax = 4;
/** One error keeps at most this many frames. */
const framesMax = 8;
/**
 * The most characters of a class, of a frame, and of the frames of an error and all its causes together. Each error
 * keeps its first frame in any case.
 */
const lengthMax = { class: 100, frame: 200, frames: 1024 } as const;

/** Cuts the traces of an error and its causes to their limits. */
export function withBoundedTrace(error: WrittenError, lengthLeft: number = lengthMax.frames): WrittenError {
  const { class: name, frames: all = [], cause, ...rest } = error;
  const frames: string[] = [];
  for (const frame of all.slice(0, framesMax).map(shortFrame)) {
    if (frames.length > 0 && frame.length > lengthLeft) break;
    frames.push(frame);
    lengthLeft -= frame.length;
  }
  return {
    ...rest,
    ...present({
      class: name ? printable(shortened(name, lengthMax.class)) : undefined,
      frames: frames.length > 0 ? frames : undefined,
      cause: cause ? withBoundedTrace(cause, lengthLeft) : undefined,
    }),
  };
}

/** Cuts the beginning of a long frame, because the file and the line are at its end. */
function shortFrame(frame: string): string {
  return printable(frame.length <= lengthMax.frame ? frame : `…${frame.slice(1 - lengthMax.frame)}`);
}

function printable(text: string): string {
  return text.replace(/[\p{Cc}\p{Cs}]/gu, "\ufffd");
}

export function withoutTrace(error: WrittenError): WrittenError {
  const fields = Object.entries(error).filter(([name]) => name !== "class" && name !== "frames");
  return { ...(Object.fromEntries(fields) as WrittenError), ...(error.cause && { cause: withoutTrace(error.cause) }) };
}

export function hasFrames({ frames, cause }: WrittenError): boolean {
  return frames !== undefined || (Boolean(cause) && hasFrames(cause as WrittenError));
}

/** The trace in a stored error, which anybody may have written. */
export function traceIn({ class: name, frames }: { readonly class?: unknown; readonly frames?: unknown }): Trace {
  const texts = Array.isArray(frames) ? frames.filter((frame) => typeof frame === "string") : [];
  return { ...(typeof name === "string" && { class: name }), ...(texts.length > 0 && { frames: texts }) };
}

// ---------------------------------------------------------------------------------------------------------------- text

/** The class and the message of an error: `TypeError: it is no number`. */
export function titleOf({ Class, Message }: Pick<ErrorOut, "Class" | "Message">): string {
  return Class === undefined || Message.startsWith(Class) ? Message : `${Class}: ${Message}`;
}

/**
 * The lines below the message of an error: its frames, then each cause with its frames. The list is empty if none of
 * them has frames.
 */
export function traceLines(error: ErrorOut): string[] {
  const chain: ErrorOut[] = [];
  for (let one: ErrorOut | undefined = error; one; one = one.Cause) chain.push(one);
  if (!chain.some(({ Frames }) => Frames)) return [];
  return chain.flatMap((one) => [
    ...(one === error ? [] : [`caused by ${titleOf(one)}`]),
    ...(one.Frames ?? []).map((frame) => `at ${frame}`),
  ]);
}

/** The reason of a pause for a bug is one line: the message, `(order.ts:41)`, and then the {@link traceLines}. */
const traceInReason = /(?<=:\d+\))\s+(at .*)/s;
/** This matches the space after a frame or before one, where the reason had a line break. */
const betweenLines = /(?<=:\d+\)?) (?=at |caused by )| (?=at (?:(?:new )?\S+ \()?\S+:\d+:\d+)/;

export function traceLinesIn(pausedReason = ""): string[] {
  return traceInReason.exec(pausedReason)?.[1]?.split(betweenLines) ?? [];
}

/** The trace of the error that has ended a run, has paused it, or makes it retry a step. */
export function traceOfRun({ Error, Problem, Now, PausedReason }: RunOut): string[] {
  // This problem shows the error of a compensation, so the frames of the run's first error would mislead.
  if (Problem?.Code === "owed") return [];
  const step = Problem?.Code === "retrying" ? Now.find(({ Op }) => Op === Problem.Op) : undefined;
  const error = Error ?? step?.Error ?? step?.Attempts?.at(-1)?.Error;
  if (error === undefined) return traceLinesIn(PausedReason);
  // The message of the problem lacks the class of the error, so the trace begins with a title.
  return [...(step && error.Class ? [titleOf(error)] : []), ...traceLines(error)];
}

/**
 * Removes files and lines from the reason of a pause. The service stores a reason unencoded, even if a codec hides the
 * run.
 */
export function withoutPlaces(reason: string): string {
  return reason
    .replace(traceInReason, "")
    .replace(/(?: \([^\s()]+\.[cm]?[jt]sx?:\d+\)|, [^\s()]+\.[cm]?[jt]sx?:\d+)/g, "");
}
