/** Turns responses with an error status into errors. */
import type { ProblemOut } from "../../../protocol/http/responses.ts";
import { SlctError, hideSecrets } from "../../values/errors.ts";
import type { HttpResponse, Head } from "./exchange.ts";
import type { Namespace } from "../namespace.ts";

export function refusal(endpoint: string, response: HttpResponse, namespace: Namespace): SlctError {
  const { status, headers, text } = response;
  const after = retryAfterMsOf(response);
  const retryAfter = after > 0 ? { retryAfterMs: after } : {};
  const problem = isProblem(headers) ? parseProblem(text) : undefined;
  if (problem === undefined) {
    const details = { ...retryAfter, text: hideSecrets(text.slice(0, 1000)).slice(0, 200) };
    const message = `${endpoint} gave an answer of status ${status} that is not the service's`;
    return new SlctError("bad_answer", message, { status, details });
  }
  // Without `instance` the node has not read as far as the path: the request was damaged or late on its way.
  if (problem.instance === undefined && (status === 400 || status === 413))
    return new SlctError("unreachable", `${endpoint} could not read the request: ${problem.detail}`, { status });
  return problemError(namespace.local(problem), status, retryAfter);
}

function isProblem(headers: Head["headers"]): boolean {
  return headers.get("content-type")?.includes("problem+json") ?? false;
}

/** `Retry-After` is a number of seconds or a date. */
function retryAfterMsOf({ headers }: HttpResponse): number {
  const text = headers.get("retry-after") ?? "";
  if (/^\d+$/.test(text)) return Number(text) * 1000;
  // The clocks of both sides may differ, so the date of the response counts.
  const sent = Date.parse(headers.get("date") ?? "") || Date.now();
  return Date.parse(text) - sent || 0;
}

/** The error of a problem document. Fields that RFC 9457 does not define become details. */
export function problemError(problem: ProblemOut, status = problem.status, details: object = {}): SlctError {
  const { code, title, detail } = problem;
  const fields = Object.entries(problem).filter(([field]) => !standardFields.has(field));
  return new SlctError(code, String(detail ?? title), {
    status,
    details: { ...Object.fromEntries(fields), ...details },
  });
}

const standardFields: ReadonlySet<string> = new Set(["type", "title", "status", "code", "detail", "instance"]);

/** Undefined for the problem document of a gateway. */
function parseProblem(text: string): ProblemOut | undefined {
  try {
    const problem = JSON.parse(text) as ProblemOut;
    const { code, type = `/problems/${code}` } = problem;
    return typeof code === "string" && type === `/problems/${code}` ? problem : undefined;
  } catch {
    return undefined;
  }
}
