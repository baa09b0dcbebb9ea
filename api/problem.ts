/**
 * Errors as RFC 9457 problem documents. Clients see only `internal` of an error that is not a {@link SlctError}.
 */
import { SlctError, type ErrorCode } from "../protocol/errors.ts";
import type { Refusal } from "../select/outcome.ts";
import type { Result } from "../select/types.ts";
import type { ProblemOut } from "../protocol/http/responses.ts";
import { problems } from "./error-table.ts";
import { joinChunks } from "./wire/json/writer.ts";
import { resultChunks } from "./wire/responses.ts";

/** The detail of an error that holds a {@link Result} of the engine instead of JSON. */
const resultField = "Result";

/** Seconds, for the header `Retry-After` of a 503. */
export const retryAfterSeconds = 1;

/** An error whose status is more specific than that of its code: 405, 408, 417, 431. */
export class HttpRefusal extends Error {
  override readonly name = "HttpRefusal";
  readonly status: number;
  readonly code: ErrorCode;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, code: ErrorCode, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.status = status;
    this.code = code;
    this.headers = headers;
  }
}

export function unauthorized(why: string): HttpRefusal {
  return new HttpRefusal(401, "unauthorized", why, { "WWW-Authenticate": "Bearer" });
}

/** A refusal that the host's thread or another node has made, with the headers that belong to its status. */
export function refusalOf(status: number, code: ErrorCode, message: string): HttpRefusal {
  return new HttpRefusal(status, code, message, {
    ...(status === 401 && { "WWW-Authenticate": "Bearer" }),
    ...(status === 429 && { "Retry-After": String(retryAfterSeconds) }),
  });
}

/** @param instance path of the request, without its query */
export function toProblem(error: unknown, instance?: string): ProblemOut {
  const where = instance === undefined ? {} : { instance };
  if (error instanceof HttpRefusal) {
    const { title } = problems[error.code];
    return document(error.code, { title, status: error.status }, { detail: error.message, ...where });
  }
  if (!(error instanceof SlctError) || error.code === "internal") {
    return document("internal", problems.internal, where);
  }
  const details = Object.entries(error.details).filter(([field]) => field !== resultField);
  return {
    ...Object.fromEntries(details),
    ...document(error.code, problems[error.code], { detail: error.message, ...where }),
  };
}

/** The document as JSON text. The data of a `Result` is copied without parsing, so that it stays exact. */
export function problemBody(error: unknown, problem: ProblemOut): Buffer {
  const text = JSON.stringify(problem);
  const result = error instanceof SlctError ? error.details[resultField] : undefined;
  if (result === undefined) return Buffer.from(text);
  return joinChunks([text.slice(0, -1), `,"${resultField}":`, ...resultChunks(result as Result), "}"]);
}

/** The headers that the response to this error needs besides those of every problem document. */
export function errorHeaders(error: unknown, { status }: ProblemOut): Record<string, string> {
  return {
    ...(status === 503 && { "Retry-After": String(retryAfterSeconds) }),
    ...(error instanceof HttpRefusal && error.headers),
  };
}

function document(
  code: ErrorCode,
  { title, status }: { readonly title: string; readonly status: number },
  rest: { readonly detail?: string; readonly instance?: string },
): ProblemOut {
  return { type: `/problems/${code}`, title, status, code, ...rest };
}

/** A refusal of the engine as an error. */
export function refusalError(refusal: Refusal): SlctError {
  const held = refusal.code === "lock_error" ? { LockUntil: null } : {};
  const result = refusal.result === undefined ? {} : { [resultField]: refusal.result };
  return new SlctError(refusal.code, refusal.message, { ...held, ...refusal.details, ...result });
}
