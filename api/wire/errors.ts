/**
 * Turns the `Error` with which a worker ends an attempt into the error that is stored.
 *
 * The trace of an error is never refused: workers may send any JSON there, and the failure of an attempt matters more
 * than its trace. So a part of a wrong type is ignored, and a part that is too long is cut.
 */
import type { WrittenError } from "../../runs/format/run.ts";
import { shortened } from "../../runs/format/values/shorten.ts";
import { causesMax, traceIn, withBoundedTrace } from "../../runs/format/values/trace.ts";
import type { BodyOf } from "../contract.ts";
import { rawOf } from "./parts.ts";
import { textOf, valueOf } from "./runs.ts";

/** Characters of a message, and of the code of a cause. The rest is cut, because a worker could not do better. */
const lengthMax = { message: 16 * 1024, code: 1024 } as const;
const decoder = new TextDecoder();

export function errorOf({ Message, Code, Details, Class, Frames, Cause }: BodyOf<"FailBody">["Error"]): WrittenError {
  const code = textOf(Code, "Error.Code");
  const details = valueOf(Details, "Error.Details");
  return withBoundedTrace({
    ...headOf({ message: Message, code }),
    ...(details !== undefined && { details }),
    ...traceIn({ class: parsed(Class), frames: parsed(Frames) }),
    ...causeIn(parsed(Cause), causesMax),
  });
}

/** A cause keeps no `Details`: they have no bound, and could make the end of the attempt too large to store. */
function causeIn(given: unknown, causesLeft: number): Pick<WrittenError, "cause"> {
  if (causesLeft === 0 || typeof given !== "object" || given === null) return {};
  // Letter case does not count, as in all names of a body.
  const fields: Readonly<Record<string, unknown>> = Object.fromEntries(
    Object.entries(given).map(([name, value]) => [name.toLowerCase(), value]),
  );
  const { message, code, cause } = fields;
  if (typeof message !== "string") return {};
  const head = headOf({ message, code: typeof code === "string" && code ? cut(code, lengthMax.code) : undefined });
  return { cause: { ...head, ...traceIn(fields), ...causeIn(cause, causesLeft - 1) } };
}

function headOf({ message, code }: { readonly message: string; readonly code: string | undefined }): WrittenError {
  return {
    message: cut(message, lengthMax.message) || (code ?? "an error without a message"),
    ...(code !== undefined && { code }),
  };
}

function cut(text: string, max: number): string {
  return shortened(text, max).replace(/\p{Surrogate}/gu, "\ufffd");
}

/** Unlike {@link valueOf}, this refuses no number, because a trace keeps only strings. */
function parsed(field: unknown): unknown {
  const raw = rawOf(field);
  return raw && JSON.parse(decoder.decode(raw));
}
