/**
 * Turns what a model call throws into an error that may be stored and logged, and decides whether it is retried.
 *
 * Errors of providers carry the URL, the request's body and the answer's headers. Only a status and a short message are
 * kept, and no cause.
 */
import type { StepContext } from "../../workflow/context.ts";
import { countsAttempt } from "../../workflow/steps/step.ts";
import { Failure, hideSecrets, isLasting } from "../../values/errors.ts";
import { isRecord } from "../../values/options.ts";

const messageLengthMax = 300;
const retryAfterMsMax = 3_600_000;

/** The code of the failure for a context that does not fit the `contextSchema` of its tool. */
export const contextCode = "tool_context";

/** Why another attempt would end in the same way: the content of the request, the key, or how the call is set up. */
type Lasting = "content" | "key" | "setup";

/** Tells from the name of an error of the AI SDK why another attempt would fail too. */
const lastingNames: readonly (readonly [RegExp, Lasting])[] = [
  [/^AI_(Invalid(Prompt|DataContent|MessageRole|ToolApproval)|MissingToolResults|MessageConversion)/, "content"],
  [/^AI_UnsupportedFunctionality/, "content"],
  [/^AI_(InvalidArgument|Load|NoSuch|Unsupported)/, "setup"],
];

/** By the `code` or the `type` of an error in a provider's stream. The first match counts, because a type may be vague. */
const lastingKinds: readonly (readonly [RegExp, Lasting | undefined])[] = [
  [/rate_limit|overloaded|server_error|timeout/i, undefined],
  [/^(authentication|permission|unauthenticated|invalid_api_key)/i, "key"],
  [/not_found|^(billing|insufficient_quota)/i, "setup"],
  [/^(invalid_?(request|prompt|argument|image)|bad_?request|content_(filter|policy))/i, "content"],
  [/context_(length|window|size)|too_(large|long)|above_max_length/i, "content"],
];

const refusalCodes: readonly unknown[] = ["400", "413", "415", "422"];
/** Statuses below 500 after which another attempt may succeed. */
const passingStatuses = [408, 409, 429];

/**
 * Returns a {@link Failure} if a retry would not help. Otherwise it tells `step` how long the provider wants it to wait.
 * The failure has `details.refused` if the content of the request is to blame, and no status of the provider says so.
 */
export function modelError(thrown: unknown, step: StepContext): Error {
  const known = thrown instanceof Failure ? thrown : contextError(thrown);
  if (known) return known;
  const { name, message = thrown, statusCode, isRetryable, responseHeaders } = isRecord(thrown) ? thrown : {};
  // A stream that breaks has the status 200.
  const status = typeof statusCode === "number" && statusCode >= 400 ? statusCode : undefined;
  const lasting = status === undefined || name === "AI_DownloadError" ? lastingOf(thrown) : undefined;
  // Providers repeat the key that they refuse.
  const said =
    status === 401 || status === 403 || lasting === "key" ? "the provider refuses the key" : safeText(message);
  const text = `the model call failed${status === undefined ? "" : ` with ${status}`}: ${said}`;
  const code = status === undefined ? "model" : String(status);
  const isFinal = lasting !== undefined || (status !== undefined && isRetryable === false);
  if (isFinal) return new Failure(text, { code, ...(lasting === "content" && { details: { refused: true } }) });
  if (isRecord(responseHeaders)) obeyRetryAfter(responseHeaders, step);
  const error = Object.assign(new Error(text), { code });
  countsAttempt(error);
  return error;
}

/** Whether a failed model call may have been refused for its messages. Only a request without them can tell. */
export function isRefusal(error: { readonly code?: unknown; readonly details?: unknown } | undefined): boolean {
  const { code, details } = error ?? {};
  return refusalCodes.includes(code) || (isRecord(details) && details["refused"] === true);
}

function lastingOf(thrown: unknown): Lasting | undefined {
  if (isLasting(thrown)) return "setup";
  const { name, code, type, statusCode, isRetryable, cause } = isRecord(thrown) ? thrown : {};
  if (isRetryable === true) return undefined;
  if (name === "AI_DownloadError") {
    // Without a status or a cause, the AI SDK has refused the URL or the size of the file.
    const isClientError = Number(statusCode) < 500 && !passingStatuses.includes(Number(statusCode));
    return isClientError || (statusCode ?? cause) === undefined ? "content" : undefined;
  }
  const byName = lastingNames.find(([pattern]) => pattern.test(String(name)));
  const byKind = lastingKinds.find(([pattern]) => [code, type].some((one) => pattern.test(String(one))));
  // The `code` of another error, such as ERR_MODULE_NOT_FOUND, is not the provider's.
  const isOfProvider = name === "AI_StreamProviderError" || name === undefined;
  return (isOfProvider ? byKind : byName)?.[1];
}

/**
 * Returns undefined unless a `contextSchema` has caused the error. The original message has the whole context, so it is
 * not passed on.
 */
export function contextError(thrown: unknown): Failure | undefined {
  const context = isRecord(thrown) && thrown["name"] === "AI_TypeValidationError" ? thrown["context"] : undefined;
  if (!isRecord(context) || context["field"] !== "tool context") return undefined;
  const message = `the context of the tool ${String(context["entityName"])} does not fit its contextSchema`;
  return new Failure(message, { code: contextCode });
}

/** Removes the secrets that have a known form. */
export function withoutSecrets(text: string): string {
  return hideSecrets(text)
    .replace(/\b(Bearer |(?:api[-_]?key|key|token|password|secret)=)[^\s&"']+/gi, "$1…")
    .replace(/\b(sk-|[rs]k_live_|gsk_|xai-|AIza)[\w*-]{8,}/g, "$1…");
}

function safeText(message: unknown): string {
  const text = withoutSecrets(typeof message === "string" ? message : "it gave no reason")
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
