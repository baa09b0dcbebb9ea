/**
 * Applies the rules of protocol/addresses.ts to callbacks, twice. When a URL is stored, nothing is resolved. At each
 * call, all addresses of its host are checked.
 */
import { admitsAddresses, admitsHost, hostOf, readAllow, type Allow } from "../../protocol/addresses.ts";
import { SlctError } from "../../protocol/errors.ts";

const uriCharsMax = 2048;

/**
 * @param entries host names, addresses and CIDR networks
 * @throws Error with the first entry that is none of these
 */
export function parseAllow(entries: readonly string[]): Allow {
  const allow = readAllow(entries);
  if ("wrong" in allow) throw new Error(`not a host name, address or network: ${JSON.stringify(allow.wrong)}`);
  return allow;
}

/** {@link checkCallbackUrl} with the allowed destinations of the configuration. */
export function createCallbackCheck(entries: readonly string[]): (uri: string) => void {
  const allow = parseAllow(entries);
  return (uri) => void checkCallbackUrl(uri, allow);
}

/**
 * @returns the URL that will be called
 * @throws SlctError `bad_request` if it is not an http or https URL; `callback_blocked` if it may not be called
 */
export function checkCallbackUrl(uri: string, allow: Allow): URL {
  const url = parseUrl(uri);
  if (!admitsHost(hostOf(url), allow))
    throw blocked("The callback address is private, local or reserved, and not allowed by the configuration.");
  return url;
}

/** Checks the addresses of a host. @throws SlctError `callback_blocked` */
export function checkResolved(host: string, addresses: readonly string[], allow: Allow): void {
  if (addresses.length === 0) throw blocked("The callback host has no address.");
  if (!admitsAddresses(host, addresses, allow))
    throw blocked("The callback host resolves to a private, local or reserved address.");
}

function parseUrl(uri: string): URL {
  // The URL parser silently drops white space and control characters.
  const clean = uri.length <= uriCharsMax && !/[\u0000-\u0020\u007f]/.test(uri);
  const url = clean && URL.canParse(uri) ? new URL(uri) : null;
  if (url === null)
    throw new SlctError("bad_request", `The callback URI is not a URL of at most ${uriCharsMax} characters.`);
  if (url.protocol !== "http:" && url.protocol !== "https:")
    throw new SlctError("bad_request", "The callback URI has to be http or https.");
  if (url.username !== "" || url.password !== "")
    throw new SlctError("bad_request", "The callback URI must not carry a user or password.");
  if (uri.includes("#")) throw new SlctError("bad_request", "The callback URI must not have a fragment.");
  return url;
}

function blocked(message: string): SlctError {
  return new SlctError("callback_blocked", message);
}
