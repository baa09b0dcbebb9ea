/**
 * All error codes that a client can get, and the error class for them. docs/api/errors.md explains each code.
 */

export const errorCodes = [
  "bad_json",
  "bad_request",
  "bad_id",
  "unsafe_number",
  "too_deep",
  "too_many",
  "too_large",
  "unsupported_media_type",
  "unauthorized",
  "forbidden",
  "not_found",
  "lock_error",
  "version_mismatch",
  "callback_blocked",
  "already_resolved",
  "result_not_processed",
  "select_dropped",
  "exists",
  "closed",
  "ended",
  "not_failed",
  "plan_changed",
  "owed",
  "refused",
  "invalid_value",
  "unanswered",
  "encoded",
  "busy",
  "not_ready",
  "overloaded",
  "no_leader",
  "no_store",
  "no_issuer",
  "timeout",
  "compacted",
  "internal",
] as const;

export type ErrorCode = (typeof errorCodes)[number];

/** The only error that crosses a folder boundary. Check `code`, never `message`. */
export class SlctError extends Error {
  override readonly name = "SlctError";
  readonly code: ErrorCode;
  /**
   * Additional fields of the problem document, with their names in JSON (`reason`, `Version`, `LockUntil`, `Selects`…).
   */
  readonly details: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.details = details;
  }
}
