/**
 * Turns what a model call throws into an error that may be stored and logged, and decides whether it is retried.
 *
 * Errors of providers carry the URL, the request's body and the answer's headers. Only a status and a short message are
 * kept, and no cause.
 */
import type { StepContext } from "../process/context.js";
import { Failure, hideSecrets, isLasting } from "../values/errors.js";
import { isRecord } from "../values/options.js";

const messageLengthMax = 300;
const retryAfterMsMax = 3_600_000;

/** Errors of the AI SDK about the call itself. Another attempt would make the same call. */
const lastingNames =
  /^AI_(Invalid(Argument|Prompt|DataContent|MessageRole|ToolApproval)|Load|NoSuch|Unsupported|MissingToolResults|MessageConversion)/;

/** Returns a {@link Failure} if a retry would not help. Otherwise it tells `step` how long the provider wants it to wait. */
export function modelError(thrown: unknown, step: StepContext): Error {
  if (thrown instanceof Failure) return thrown;
  const { name, message = thrown, statusCode, isRetryable, responseHeaders } = isRecord(thrown) ? thrown : {};
  // A stream that breaks has the status 200.
  const status = typeof statusCode === "number" && statusCode >= 400 ? statusCode : undefined;
  // Providers repeat the key that they refuse.
  const said = status === 401 || status === 403 ? "the provider refuses the key" : safeText(message);
  const text = `the model call failed${status === undefined ? "" : ` with ${status}`}: ${said}`;
  const code = status === undefined ? "model" : String(status);
  const isFinal = status === undefined ? lastingNames.test(String(name)) || isLasting(thrown) : isRetryable === false;
  if (isFinal) return new Failure(text, { code });
  if (isRecord(responseHeaders)) obeyRetryAfter(responseHeaders, step);
  return Object.assign(new Error(text), { code });
}

function safeText(message: unknown): string {
  const text = hideSecrets(typeof message === "string" ? message : "it gave no reason")
    .replace(/\b(Bearer |(?:api[-_]?key|key|token)=)[^\s&"']+/gi, "$1…")
    .replace(/\b(sk-|gsk_|xai-|AIza)[\w*-]{8,}/g, "$1…")
    // The AI SDK appends the data that it could not read.
    .replace(/:? (Value|Text): .*/s, "");
  return text.length > messageLengthMax ? `${text.slice(0, messageLengthMax)}…` : text;
}

function obeyRetryAfter(headers: Readonly<Record<string, unknown>>, step: StepContext): void {
  const after = String(headers["retry-after"]);
  const ms = [
    Number.parseFloat(String(headers["retry-after-ms"])),
    Number(after || NaN) * 1000,
    Date.parse(after) - Date.now(),
  ].find((one) => one >= 0);
  if (ms !== undefined) step.retryAfter(Math.ceil(Math.min(ms, retryAfterMsMax)));
}
