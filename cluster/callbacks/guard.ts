/**
 * Decides which addresses a callback may reach. Clients write the URLs, so without this guard they could make the
 * service call itself, its neighbours or the metadata service of a cloud (server-side request forgery).
 *
 * The same rules apply twice. When a URL is stored, nothing is resolved: literal addresses, `localhost` and the names
 * of metadata services are checked. At each call all addresses of the host are checked. All ports are allowed.
 */
import ipaddr from "ipaddr.js";
import { SlctError } from "../../protocol/errors.js";

type Address = ipaddr.IPv4 | ipaddr.IPv6;

/** Destinations that may be called although they are not public. */
export interface CallbackAllow {
  /** Host names in lower case. All their addresses are allowed. */
  readonly hosts: ReadonlySet<string>;
  readonly networks: readonly (readonly [Address, number])[];
}

const uriCharsMax = 2048;
/** The URL parser reads such a host as an IPv4 address, so it is never a name. */
const endsInNumber = /(^|\.)([0-9]+|0x[0-9a-f]*)$/i;

/** Addresses that are not public, or not everywhere. ipaddr.js does not know all of them. */
const special = [
  "0.0.0.0/8",
  "10.0.0.0/8",
  "100.64.0.0/10",
  "127.0.0.0/8",
  "168.63.129.16/32",
  "169.254.0.0/16",
  "172.16.0.0/12",
  "192.0.0.0/24",
  "192.0.2.0/24",
  "192.31.196.0/24",
  "192.52.193.0/24",
  "192.88.99.0/24",
  "192.168.0.0/16",
  "192.175.48.0/24",
  "198.18.0.0/15",
  "198.51.100.0/24",
  "203.0.113.0/24",
  "224.0.0.0/4",
  "240.0.0.0/4",
  "2001::/23",
  "2001:db8::/32",
  "2002::/16",
  "2620:4f:8000::/48",
  "3fff::/20",
].map((network) => ipaddr.parseCIDR(network));
/** All public addresses of IPv6. The others are loopback, mapped, NAT64, local, link-local, multicast or unassigned. */
const global6 = ipaddr.parseCIDR("2000::/3");
/** Names of metadata services: refused when a URL is stored, before any name is resolved. */
const metadataHosts = new Set(["metadata.google.internal", "metadata.goog", "instance-data.ec2.internal"]);

/**
 * @param entries host names, addresses and CIDR networks
 * @throws Error with the first entry that is none of these
 */
export function parseAllow(entries: readonly string[]): CallbackAllow {
  const hosts = new Set<string>();
  const networks: (readonly [Address, number])[] = [];
  for (const entry of entries) {
    const bare = entry.trim().replace(/^\[(.*)\]$/, "$1");
    const address = parseAddress(bare);
    if (address !== undefined) networks.push([address, address.kind() === "ipv4" ? 32 : 128]);
    else if (ipaddr.isValidCIDR(bare)) networks.push(ipaddr.parseCIDR(bare));
    else if (/^[a-z0-9]([a-z0-9._-]*[a-z0-9])?$/i.test(bare) && !endsInNumber.test(bare)) hosts.add(bare.toLowerCase());
    else throw new Error(`not a host name, address or network: ${JSON.stringify(entry)}`);
  }
  return { hosts, networks };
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
export function checkCallbackUrl(uri: string, allow: CallbackAllow): URL {
  const url = parseUrl(uri);
  const host = hostOf(url);
  const address = parseAddress(host);
  const passes = address === undefined ? mayResolve(host, allow) : isAllowed(address, allow);
  if (!passes)
    throw blocked("The callback address is private, local or reserved, and not allowed by the configuration.");
  return url;
}

/**
 * Checks the addresses of a host. All of them must pass, else a host could hide a private address among public ones.
 *
 * @throws SlctError `callback_blocked`
 */
export function checkResolved(host: string, addresses: readonly string[], allow: CallbackAllow): void {
  const name = bareHost(host);
  if (addresses.length === 0) throw blocked("The callback host has no address.");
  if (allow.hosts.has(name)) return;
  for (const text of addresses) {
    const address = parseAddress(text);
    const passes = address !== undefined && (isAllowed(address, allow) || (isLocalName(name) && isLoopback(address)));
    if (!passes || (isLocalName(name) && !allowsLoopback(allow)))
      throw blocked("The callback host resolves to a private, local or reserved address.");
  }
}

/** The host of a URL for the resolver: in lower case, without brackets or a final dot. */
export function hostOf(url: URL): string {
  return bareHost(url.hostname.replace(/^\[(.*)\]$/, "$1"));
}

/** `localhost` and its subdomains always have the loopback addresses; no resolver is asked (RFC 6761). */
export function isLocalName(host: string): boolean {
  return host === "localhost" || host === "localhost.localdomain" || host.endsWith(".localhost");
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

function mayResolve(host: string, allow: CallbackAllow): boolean {
  if (allow.hosts.has(host)) return true;
  return isLocalName(host) ? allowsLoopback(allow) : !metadataHosts.has(host);
}

function isAllowed(address: Address, allow: CallbackAllow): boolean {
  return isPublic(address) || allow.networks.some((network) => isWithin(address, network));
}

function isPublic(address: Address): boolean {
  if (address.range() !== "unicast") return false;
  if (address.kind() === "ipv6" && !isWithin(address, global6)) return false;
  return !special.some((network) => isWithin(address, network));
}

function isLoopback(address: Address): boolean {
  return address.range() === "loopback";
}

const loopbacks = [ipaddr.parse("127.0.0.1"), ipaddr.parse("::1")];

function allowsLoopback(allow: CallbackAllow): boolean {
  return loopbacks.some((address) => allow.networks.some((network) => isWithin(address, network)));
}

function isWithin(address: Address, [network, bits]: readonly [Address, number]): boolean {
  return address.kind() === network.kind() && address.match(network, bits);
}

/** An IPv4 address mapped into IPv6 becomes the IPv4 address: the connection would go there. */
function parseAddress(text: string): Address | undefined {
  const bare = text.replace(/%.*$/, "");
  if (!ipaddr.IPv6.isValid(bare) && !ipaddr.IPv4.isValidFourPartDecimal(bare)) return undefined;
  const address = ipaddr.parse(bare);
  const parts = "parts" in address ? address.parts : [];
  const isMapped = parts.length > 0 && parts.slice(0, 5).every((part) => part === 0) && parts[5] === 0xffff;
  return isMapped ? (address as ipaddr.IPv6).toIPv4Address() : address;
}

/** The host in lower case, without a final dot. */
export function bareHost(host: string): string {
  return host.toLowerCase().replace(/\.$/, "");
}

function blocked(message: string): SlctError {
  return new SlctError("callback_blocked", message);
}
