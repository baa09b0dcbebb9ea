/**
 * Executes a step over HTTP by posting its input as JSON. The step returns the body of the response, byte for byte.
 *
 * After 408, 425, 429 and 5xx the step is retried by its policy. Any other status except 2xx is a failure at once. So
 * is a redirect, because following it would turn a POST into a GET of another page.
 */
import { Failure, SlctError } from "../../values/errors.ts";
import type { StepContext } from "../../workflow/context.ts";
import { inputText, type Header, type MessageData, type StepInputData } from "./message.ts";
import type * as web from "../../values/web.ts";

/** The part of `fetch` that steps need. */
export type HttpClient = (url: string, init: web.RequestInit) => Promise<web.Response>;

/** The largest response. */
const bodyBytesMax = 1024 * 1024;
const excerptMax = 200;
/** Headers that belong to a connection, and are not passed on. */
const ofConnections = ["host", "connection", "content-length", "transfer-encoding", "keep-alive", "upgrade", "te"];
const mayChange: ReadonlySet<number> = new Set([408, 425, 429]);

/**
 * @throws Failure `no_client`, `http_status`, `bad_message`; errors that are retried: SlctError `bad_answer`, and those
 * of `fetch`
 */
export async function post(
  url: string,
  input: StepInputData,
  { idempotencyKey, signal }: StepContext,
  fetch: HttpClient | undefined,
): Promise<MessageData> {
  if (fetch === undefined) {
    throw new Failure(`this worker calls nobody by HTTP: it was made without fetch (${url})`, { code: "no_client" });
  }
  const headers = headersOf(input.request.header, idempotencyKey);
  const response = await fetch(url, { method: "POST", headers, body: inputText(input), signal, redirect: "manual" });
  const text = await textOf(response);
  if (!response.ok) throw refusal(url, response.status, text);
  return { header: Object.fromEntries(response.headers), body: bodyOf(text) };
}

/** Our own headers are set last, so that a header of the message cannot replace them. */
function headersOf(header: Header, idempotencyKey: string): Headers {
  try {
    const headers = new Headers(header);
    for (const name of ofConnections) headers.delete(name);
    headers.set("content-type", "application/json");
    headers.set("idempotency-key", idempotencyKey);
    return headers;
  } catch (cause) {
    throw new Failure(`no headers: ${(cause as Error).message}`, { code: "bad_message", cause });
  }
}

/** Keeps JSON as it is. Other text becomes a JSON string. */
function bodyOf(text: string): string {
  if (text === "") return "null";
  try {
    JSON.parse(text);
    return text;
  } catch {
    return JSON.stringify(text);
  }
}

async function textOf({ body }: Response): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  let bytes = 0;
  for await (const part of (body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += part.length;
    if (bytes > bodyBytesMax) {
      throw new Failure(`an answer has at most ${bodyBytesMax} bytes`, { code: "bad_message", maybeDone: true });
    }
    text += decoder.decode(part, { stream: true });
  }
  return text + decoder.decode();
}

function refusal(url: string, status: number, text: string): Error {
  const message = `${url} answered ${status}: ${text.slice(0, excerptMax)}`;
  const details = { Status: status };
  if (status >= 500 || mayChange.has(status)) return new SlctError("bad_answer", message, { status, details });
  return new Failure(message, { code: "http_status", details, maybeDone: status < 400 });
}
