/**
 * Errors that are sent from one process of a node to another. A {@link SlctError} stays one. Any other error arrives
 * with its message and stack, for the log.
 */
import { SlctError, type ErrorCode } from "../../protocol/errors.js";

export type SentError =
  | { readonly code: ErrorCode; readonly message: string; readonly details: Readonly<Record<string, unknown>> }
  | { readonly message: string; readonly stack: string };

export function sentErrorOf(error: unknown): SentError {
  if (error instanceof SlctError) return { code: error.code, message: error.message, details: error.details };
  if (error instanceof Error) return { message: error.message, stack: error.stack ?? "" };
  return { message: String(error), stack: "" };
}

export function toError(failure: SentError): Error {
  if ("code" in failure) return new SlctError(failure.code, failure.message, failure.details);
  const error = new Error(failure.message);
  error.stack = failure.stack;
  return error;
}
