/**
 * Which addresses a callback or the HTTP step of a flow may reach. Clients write these URLs, so without a guard they
 * could make a node or a worker call itself, its neighbours or the metadata service of a cloud (server-side request
 * forgery). All ports are allowed.
 */

/** An address is a network whose prefix has all its bits. */
interface Network {
  /** 32 for IPv4, 128 for IPv6. */
  readonly width: number;
  readonly value: bigint;
  readonly prefixBits: number;
}

/** Destinations that may be called although they are not public. */
export interface Allow {
  /** Host names in lower case. All their addresses are allowed. */
  readonly hosts: ReadonlySet<string>;
  readonly networks: readonly Network[];
}

/** The URL parser reads such a host as an IPv4 address, so it is never a name. */
const endsInNumber = /(^|\.)([0-9]+|0x[0-9a-f]*)$/i;

/** Addresses that are not public, or not everywhere. */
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
].flatMap((text) => parseNetwork(text) ?? []);
/** All public addresses of IPv6 are here. The others are loopback, mapped, NAT64, local, multicast or unassigned. */
const global6 = parseNetwork("2000::/3") as Network;
const loopbacks = ["127.0.0.0/8", "::1"].flatMap((text) => parseNetwork(text) ?? []);
/** Names of metadata services, which are refused before any name is resolved. */
const metadataHosts = new Set(["metadata.google.internal", "metadata.goog", "instance-data.ec2.internal"]);

/**
 * @param entries host names, addresses and CIDR networks
 * @returns the first entry that is none of these, if there is one
 */
export function readAllow(entries: readonly string[]): Allow | { readonly wrong: string } {
  const hosts = new Set<string>();
  const networks: Network[] = [];
  for (const entry of entries) {
    const bare = entry.trim().replace(/^\[(.*)\]$/, "$1");
    const network = parseNetwork(bare);
    if (network !== undefined) networks.push(network);
    else if (/^[a-z0-9]([a-z0-9._-]*[a-z0-9])?$/i.test(bare) && !endsInNumber.test(bare)) hosts.add(bare.toLowerCase());
    else return { wrong: entry };
  }
  return { hosts, networks };
}

/** Judges a host without resolving it: a literal address, `localhost`, or the name of a metadata service. */
export function admitsHost(host: string, allow: Allow): boolean {
  const address = parseAddress(host);
  if (address !== undefined) return isAllowed(address, allow);
  if (allow.hosts.has(host)) return true;
  return isLocalName(host) ? allowsLoopback(allow) : !metadataHosts.has(host);
}

/** Judges the addresses of a host. All must pass, or a host could hide a private address among public ones. */
export function admitsAddresses(host: string, addresses: readonly string[], allow: Allow): boolean {
  const name = bareHost(host);
  if (allow.hosts.has(name)) return true;
  if (isLocalName(name) && !allowsLoopback(allow)) return false;
  const isOwn = (address: Network) => isLocalName(name) && loopbacks.some((network) => isWithin(address, network));
  return addresses.map(parseAddress).every((address) => address && (isAllowed(address, allow) || isOwn(address)));
}

/** The host of a URL for the resolver: in lower case, without brackets or a final dot. */
export function hostOf({ hostname }: { readonly hostname: string }): string {
  return bareHost(hostname.replace(/^\[(.*)\]$/, "$1"));
}

/** The host in lower case, without a final dot. */
export function bareHost(host: string): string {
  return host.toLowerCase().replace(/\.$/, "");
}

/** `localhost` and its subdomains always have the loopback addresses; no resolver is asked (RFC 6761). */
export function isLocalName(host: string): boolean {
  return host === "localhost" || host === "localhost.localdomain" || host.endsWith(".localhost");
}

function isAllowed(address: Network, { networks }: Allow): boolean {
  const has = (network: Network) => isWithin(address, network);
  const isPublic = (address.width === 32 || has(global6)) && !special.some(has);
  return isPublic || networks.some(has);
}

function allowsLoopback(allow: Allow): boolean {
  return ["127.0.0.1", "::1"].some((address) => admitsHost(address, allow));
}

function isWithin(address: Network, { width, value, prefixBits }: Network): boolean {
  return address.width === width && (address.value ^ value) >> BigInt(width - prefixBits) === 0n;
}

function parseNetwork(text: string): Network | undefined {
  const [, bare, bits] = /^(.*)\/(\d{1,3})$/.exec(text) ?? [];
  if (bare === undefined) return parseAddress(text);
  const address = parseLiteral(bare);
  return address && Number(bits) <= address.width ? { ...address, prefixBits: Number(bits) } : undefined;
}

/** An IPv4 address mapped into IPv6 becomes the IPv4 address, because the connection would go there. */
function parseAddress(text: string): Network | undefined {
  const address = parseLiteral(text.replace(/%.*$/, ""));
  const isMapped = address?.width === 128 && address.value >> 32n === 0xffffn;
  return isMapped ? { width: 32, value: address.value & 0xffffffffn, prefixBits: 32 } : address;
}

function parseLiteral(text: string): Network | undefined {
  const digits = text.includes(":") ? digitsOfIpv6(text) : digitsOfIpv4(text);
  if (digits === undefined) return undefined;
  return { width: 4 * digits.length, value: BigInt(`0x${digits}`), prefixBits: 4 * digits.length };
}

/** The 8 hex digits of four decimal numbers. */
function digitsOfIpv4(text: string): string | undefined {
  const parts = text.split(".");
  const isValid = parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) < 256);
  return isValid ? parts.map((part) => Number(part).toString(16).padStart(2, "0")).join("") : undefined;
}

/** The 32 hex digits of an address, which may have one `::` and may end like an IPv4 address. */
function digitsOfIpv6(text: string): string | undefined {
  const plain = text.replace(/(?<=:)\d+\.[\d.]+$/, (end) => digitsOfIpv4(end)?.replace(/^.{4}/, "$&:") ?? end);
  const halves = plain.split("::").map((half) => (half === "" ? [] : half.split(":")));
  if (halves.length > 2 || !halves.flat().every((group) => /^[\da-f]{1,4}$/i.test(group))) return undefined;
  const [head = "", tail] = halves.map((groups) => groups.map((group) => group.padStart(4, "0")).join(""));
  if (tail === undefined) return head.length === 32 ? head : undefined;
  return head.length + tail.length < 32 ? head.padEnd(32 - tail.length, "0") + tail : undefined;
}
