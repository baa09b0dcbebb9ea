/**
 * Finds the endpoints of an issuer (OpenID Connect Discovery 1.0), and sends each request to it within fixed limits.
 */
import * as oauth from "oauth4webapi";

export const issuerResponseMsMax = 5000;
const responseBytesMax = 1024 * 1024;
const quoteLengthMax = 300;

/** The issuer gave no response that can be used. A later attempt may succeed. */
export class IssuerAway extends Error {
  override readonly name = "IssuerAway";

  constructor(issuer: string, reason: string) {
    super(`The issuer ${issuer} cannot be used: ${reason}.`);
  }
}

/** Plain HTTP is safe only if it does not leave the machine. */
export function isProtected(url: string): boolean {
  const { protocol, hostname = "" } = URL.parse(url) ?? {};
  return protocol === "https:" || (protocol === "http:" && /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname));
}

/** @throws IssuerAway */
export async function discover(issuer: string): Promise<oauth.AuthorizationServer> {
  try {
    const url = new URL(issuer);
    return await oauth.processDiscoveryResponse(url, await oauth.discoveryRequest(url, requestOptions(issuer)));
  } catch (error) {
    if (error instanceof IssuerAway) throw error;
    const { code, cause } = error as { code?: string; cause?: { status?: number; body?: { issuer?: string } } };
    if (code === oauth.JSON_ATTRIBUTE_COMPARISON)
      throw new IssuerAway(issuer, `it calls itself ${quoted(String(cause?.body?.issuer))}`);
    const status = cause?.status === undefined ? "" : ` (HTTP ${cause.status})`;
    throw new IssuerAway(issuer, `it has no valid /.well-known/openid-configuration${status}`);
  }
}

/** The options of each call of the library. {@link askIssuer} decides where plain HTTP is allowed. */
export function requestOptions(issuer: string) {
  return {
    [oauth.allowInsecureRequests]: true,
    [oauth.customFetch]: (url: string, init: object) => askIssuer(issuer, url, init),
  };
}

/**
 * Follows no redirect, and has read the whole response when it resolves.
 * @throws IssuerAway
 */
export async function askIssuer(issuer: string, url: string, init: RequestInit = {}): Promise<Response> {
  if (!isProtected(url)) throw new IssuerAway(issuer, `${quoted(url)} is neither HTTPS nor on loopback`);
  const signal = AbortSignal.timeout(issuerResponseMsMax);
  try {
    const { status, headers, body } = await fetch(url, { ...init, redirect: "manual", signal });
    const text = await textOf(body);
    if (text === undefined) throw new IssuerAway(issuer, `its response has more than ${responseBytesMax} bytes`);
    if (status >= 500 || status === 429) throw new IssuerAway(issuer, `it responds with HTTP ${status}`);
    return new Response(text || null, { status, headers });
  } catch (error) {
    if (error instanceof IssuerAway) throw error;
    if (signal.aborted) throw new IssuerAway(issuer, `it has not responded within ${issuerResponseMsMax / 1000} s`);
    const code = (error as { cause?: { code?: string } }).cause?.code;
    throw new IssuerAway(issuer, `it cannot be reached${code === undefined ? "" : ` (${code})`}`);
  }
}

/** Undefined if the body is too large. */
async function textOf(body: Response["body"]): Promise<string | undefined> {
  const decoder = new TextDecoder();
  const reader = (body as ReadableStream<Uint8Array> | null)?.getReader();
  let text = "";
  for (let bytes = 0; reader !== undefined;) {
    const { done, value } = await reader.read();
    if (done) break;
    bytes += value.length;
    if (bytes > responseBytesMax) return void (await reader.cancel());
    text += decoder.decode(value, { stream: true });
  }
  return text;
}

/** Text from the issuer or from a token, as a part of a message. */
export function quoted(text: string): string {
  return JSON.stringify(text.slice(0, quoteLengthMax));
}
