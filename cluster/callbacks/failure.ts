/**
 * The reasons why a callback failed, as a closed set of texts.
 *
 * The texts are stored with the state and shown to its owner, so they must not reveal the network of the service or
 * repeat parts of a response.
 */
import { SlctError } from "../../protocol/errors.ts";

export interface Failure {
  readonly text: string;
  /** The failure may mean that the host cannot be reached, and not only that this response cannot be used. */
  readonly isOfNetwork: boolean;
}

const texts: Readonly<Record<string, string>> = {
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection closed before the answer was complete",
  EPIPE: "connection closed before the answer was complete",
  ECONNECT: "connecting took too long",
  ETIMEDOUT: "connecting took too long",
  EHOSTUNREACH: "host unreachable",
  ENETUNREACH: "host unreachable",
  ENOTFOUND: "host name not found",
  ENODATA: "host name not found",
  EAI_AGAIN: "host name could not be resolved",
  EHANG: "host name could not be resolved in time",
  EDEADLINE: "not answered within the deadline",
};

/** The failures in which the host has ofResponse, but the response cannot be used. */
const responseTexts: Readonly<Record<string, string>> = {
  EIDLE: "the answer stopped halfway",
  ETOOLARGE: "the answer is too large",
  EENCODING: "the answer is compressed",
  ESHUTDOWN: "the node that called was stopped",
};

const errorCharsMax = 500;

export function failureOf(error: unknown): Failure {
  if (error instanceof SlctError) return { text: `${error.code}: ${error.message}`, isOfNetwork: false };
  const code = (error as NodeJS.ErrnoException | null)?.code ?? "";
  const ofResponse = responseTexts[code];
  if (ofResponse !== undefined) return { text: ofResponse, isOfNetwork: false };
  if (code.startsWith("HPE_")) return { text: "the answer is not valid HTTP", isOfNetwork: false };
  const known = texts[code];
  if (known !== undefined) return { text: known, isOfNetwork: true };
  // Certificate errors have codes of OpenSSL or Node, which reveal nothing else.
  const isPlain = /^[A-Z0-9_]{1,60}$/.test(code);
  return { text: isPlain ? `connection failed (${code})` : "connection failed", isOfNetwork: true };
}

/** Makes one printable line of bounded length out of a text from outside. */
export function sanitise(text: string): string {
  const line = text.replace(/[\p{C}\p{Z}]+/gu, " ").trim();
  return line.length <= errorCharsMax ? line : `${line.slice(0, errorCharsMax - 1)}…`;
}

/** Reads `Retry-After`, which is seconds or a date. @returns ms from now; undefined if it is neither or in the past */
export function readRetryAfter(value: string | undefined, nowMs: number): number | undefined {
  if (value === undefined) return undefined;
  let delayMs = NaN;
  if (/^[0-9]{1,9}$/.test(value)) delayMs = Number(value) * 1000;
  else if (/^[A-Z][a-z]{2}, .* GMT$/.test(value)) delayMs = Date.parse(value) - nowMs;
  return delayMs > 0 ? delayMs : undefined;
}
