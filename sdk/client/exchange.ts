/**
 * One request and its whole answer, without retries.
 */
import type * as web from "../values/web.js";

/** The part of the global `fetch` that a client needs. */
export type Fetch = (input: string, init: web.RequestInit) => Promise<web.Response>;

export interface Sent {
  readonly method: string;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal: web.AbortSignal;
}

export interface Head {
  readonly status: number;
  /** Takes names in lower case. */
  readonly headers: { get(name: string): string | null | undefined };
}

export interface Answer extends Head {
  readonly text: string;
}

/** Rejects if no whole answer comes. */
export type Exchange = (url: string, sent: Sent) => Promise<Answer>;

export function exchangeBy(fetch: Fetch): Exchange {
  return async (url, sent) => answerOf(await fetch(url, sent));
}

export async function answerOf(response: web.Response): Promise<Answer> {
  return { status: response.status, headers: response.headers, text: await response.text() };
}

export function isOk({ status }: Head): boolean {
  return status >= 200 && status < 300;
}
