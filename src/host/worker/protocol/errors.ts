/**
 * Errors between the SDK and the messages of a session.
 */
import { present } from "../../../../protocol/frozen/present.ts";
import { bugReason } from "../../../../runs/format/pauses.ts";
import type { WrittenError } from "../../../../runs/format/run.ts";
import { shortened } from "../../../../runs/format/values/shorten.ts";
import { errorOut } from "../../../../runs/views/summary.ts";
import { causesMax, traceIn, traceLines, withBoundedTrace } from "../../../../runs/format/values/trace.ts";
import { readError, remoteError, SlctError, writeError, type Failure } from "../../../../sdk/values/errors.ts";
import type { WireError } from "./messages.ts";

/** Characters of a message. The rest is cut, as for the errors of activities. */
const messageLengthMax = 16 * 1024;

export function wireErrorOf(error: unknown): WireError {
  const written = writeError(error);
  return Object.assign(errorOut(written), written.maybeDone && { MaybeDone: true });
}

export function writtenErrorOf(error: WireError, causesLeft = causesMax): WrittenError {
  const { Message, Code, Details, Class, Frames, Cause, MaybeDone } = error;
  return withBoundedTrace({
    message: shortened(Message, messageLengthMax),
    ...present({ code: Code, details: Details ?? undefined, maybeDone: MaybeDone || undefined }),
    ...traceIn({ class: Class, frames: Frames }),
    ...(Cause && causesLeft > 0 && { cause: writtenErrorOf(Cause, causesLeft - 1) }),
  });
}

export function failureOf(error: WireError): Failure {
  return readError(writtenErrorOf(error));
}

/** The error that pauses a run whose code has thrown `error` at `place`. */
export function bugAt(place: string | undefined, error: WireError, cause?: unknown): SlctError {
  const written = writtenErrorOf(error);
  const out = errorOut(written);
  const title = `${bugReason}${out.Class === undefined ? "" : `${out.Class}: `}${out.Message}`;
  const lines = place === undefined ? [title] : [`${title} (${place})`, ...traceLines(out)];
  return new SlctError("bug", lines.join("\n    "), { cause: cause ?? remoteError(written) });
}
