/**
 * Sends one HTTP request and reads the whole response, within limits.
 *
 * This file does not use `fetch`, which cannot tell a slow transfer from a silent server, and which unpacks objects
 * that are marked as gzip.
 */
import * as http from "node:http";
import * as https from "node:https";
import { lookUp } from "../../lookup.ts";

export interface Outgoing {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
}

export interface Incoming {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
  /** The body as a stream, if the caller asked for that. */
  readonly chunks?: AsyncIterable<Uint8Array>;
}

export interface ExchangeLimits {
  /** How long no byte may move. */
  readonly silenceMsMax: number;
  /** How long an attempt may take, even if bytes move. */
  readonly attemptMsMax: number;
  readonly responseBytesMax: number;
}

/** A server that refuses a large upload may close the connection, and its reason is lost. So such an upload asks first. */
const unannouncedBytesMax = 256 * 1024;
/** Some proxies never send `100 Continue` (RFC 9110, section 10.1.1). */
export const continueMsMax = 1000;

/** @throws Error with the `code` of Node.js, or `ETIMEDOUT` or `EMSGSIZE` for a limit */
export async function exchange(outgoing: Outgoing, limits: ExchangeLimits, signal?: AbortSignal): Promise<Incoming> {
  const { body } = outgoing;
  const asksFirst = body !== undefined && body.length > unannouncedBytesMax;
  const headers = {
    ...(body && { "content-length": body.length }),
    ...(asksFirst && { expect: "100-continue" }),
  };
  const request = requestOf(outgoing, headers, { signal, timeout: limits.silenceMsMax });
  const sendBody = () => {
    if (!request.writableEnded) request.end(body);
  };
  const timers = asksFirst ? [setTimeout(sendBody, continueMsMax)] : [];
  if (asksFirst) request.once("continue", sendBody);
  else sendBody();
  try {
    return await new Promise<Incoming>((resolve, reject) => {
      const giveUp = (why: string) => () => reject(errorWithCode("ETIMEDOUT", why));
      timers.push(setTimeout(giveUp(`no whole response in ${limits.attemptMsMax / 1000} s`), limits.attemptMsMax));
      request.on("timeout", giveUp(`silent for ${limits.silenceMsMax / 1000} s`));
      request.on("error", reject);
      request.on("response", (response) => void readWhole(response, limits).then(resolve, reject));
    });
  } finally {
    timers.forEach(clearTimeout);
    // After a whole exchange the connection is back in the pool, and this leaves it open.
    request.destroy();
  }
}

/** @param unsigned further headers */
export function requestOf(
  { method, url, headers }: Outgoing,
  unsigned: http.OutgoingHttpHeaders,
  options: http.RequestOptions,
): http.ClientRequest {
  const { request } = url.protocol === "https:" ? https : http;
  return request(url, { ...options, lookup: lookUp, method, headers: { ...headers, ...unsigned } });
}

export async function readWhole(
  response: http.IncomingMessage,
  { responseBytesMax }: ExchangeLimits,
): Promise<Incoming> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > responseBytesMax) throw errorWithCode("EMSGSIZE", `more than ${responseBytesMax} bytes`);
    chunks.push(chunk);
  }
  return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) };
}

export function errorWithCode(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
