/** Sends one request and reads its whole response, without retries. */
import { linesType } from "../../protocol/batch.js";
import type { Cutoff } from "./cutoff.js";
import type * as web from "../values/web.js";

/** The part of the global `fetch` that a client needs. */
export type Fetch = (input: string, init: web.RequestInit) => Promise<web.Response>;

export interface Sent {
  readonly method: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array | undefined;
  readonly cutoff: Cutoff;
  /**
   * If the response comes in lines, this gets its text as it arrives, in pieces of any size. `HttpResponse.text` then
   * lacks that text.
   */
  readonly onLines?: ((text: string, head: Head) => void) | undefined;
}

export interface Head {
  readonly status: number;
  /** `get` takes names in lower case. */
  readonly headers: { get(name: string): string | null | undefined };
}

export interface HttpResponse extends Head {
  readonly text: string;
}

/** Rejects if no whole response comes. */
export type Exchange = (url: string, sent: Sent) => Promise<HttpResponse>;

export function exchangeBy(fetch: Fetch): Exchange {
  return async (url, sent) => {
    const response = await fetch(url, initOf(sent));
    if (!sent.onLines || !isInLines(response) || !response.body) return responseOf(response);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let piece; !(piece = await reader.read()).done;) sent.onLines(piece.value, response);
    return { status: response.status, headers: response.headers, text: "" };
  };
}

export function initOf({ method, headers, body, cutoff: { signal } }: Sent): web.RequestInit {
  return body === undefined
    ? { method, headers, signal }
    : { method, headers, body: body as string | Uint8Array<ArrayBuffer>, signal };
}

export function isInLines({ headers }: Head): boolean {
  return headers.get("content-type")?.startsWith(linesType) ?? false;
}

export async function responseOf(response: web.Response): Promise<HttpResponse> {
  return { status: response.status, headers: response.headers, text: await response.text() };
}

export function isOk({ status }: Head): boolean {
  return status >= 200 && status < 300;
}
