/**
 * How a peer link begins: an HTTP/1.1 request that asks for an upgrade and carries the greeting of the dialing node. It is
 * checked before a byte of a frame is read.
 *
 * A greeting is no proof of identity. With a key file, tls.ts has checked the key before.
 */
import type { IncomingHttpHeaders } from "node:http";
import { crc32 } from "node:zlib";
import type { NodeId } from "../../raft/types.ts";
import { instancePattern } from "../disk/instances.ts";
import { bans, type Ban } from "../links.ts";
import type { ConnectionRule, Greeting, Refusal } from "./connection-rule.ts";

export const peerPath = "/peer";
/** Name and version of the protocol after the upgrade. */
const peerProtocol = "slct-peer/3";
const sumHeader = "slct-sum";

/**
 * The lane `control` carries heartbeats, votes, responses and everything else that is small. The lane `bulk` carries
 * entries and forwarded proposals. A link is one lane in one direction: frames go from the dialing node to the
 * accepting one.
 */
export const lanes = ["control", "bulk"] as const;
export type Lane = (typeof lanes)[number];

/** The greeting that opens a link. */
export interface Hello extends Greeting {
  readonly lane: Lane;
}

export interface HandshakeResponse {
  readonly status: 400 | 403 | 404 | 405 | 409 | 410 | 412 | 421 | 426;
  readonly reason: string;
  readonly ban?: Ban;
}

/** The HTTP response to each refusal. */
const responses: Readonly<Record<Refusal, HandshakeResponse>> = {
  "other cluster": { status: 412, reason: "another cluster" },
  "other data": { status: 412, reason: "another cluster of the same name", ban: "other data" },
  "other founders": { status: 412, reason: "another cluster of the same name, with other founders and no data yet" },
  "other instance": { status: 412, reason: "this node has no data yet, and has met this id with another directory" },
  "other node": { status: 421, reason: "another node was meant" },
  "no name": { status: 400, reason: "slct-node is missing or damaged" },
  itself: { status: 403, reason: "this node does not speak with itself" },
  removed: { status: 410, reason: "this node was removed from the cluster", ban: "removed" },
  "no instance": { status: 400, reason: "slct-instance is missing or damaged" },
  "too old": { status: 412, reason: "this version of slct is too old for the cluster: upgrade it" },
  instance: { status: 412, reason: "this id belongs to another data directory", ban: "instance" },
  stranger: { status: 403, reason: "not a member of this cluster" },
  "no epoch": { status: 400, reason: "slct-epoch is not a positive integer" },
  "earlier start": { status: 409, reason: "a later start of this node is known" },
};

export type Admission<G extends Greeting> =
  { readonly ok: true; readonly greeting: G } | ({ readonly ok: false } & HandshakeResponse);

interface PeerRequest {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  readonly headers: IncomingHttpHeaders;
}

/**
 * CRC-32 in hex over the names and values of the `slct-` headers. A greeting needs it because it has lasting effects: a
 * flipped bit in an instance would ban the right node, or permanently store a wrong instance.
 */
export function greetingSum(headers: Readonly<Record<string, string | string[] | undefined>>): string {
  const own = Object.entries(headers).filter(
    ([name, value]) => name.startsWith("slct-") && name !== sumHeader && value !== undefined,
  );
  const lines = own.map(([name, value]) => `${name}:${String(value)}`).sort();
  return crc32(lines.join("\n")).toString(16).padStart(8, "0");
}

function isWhole(headers: IncomingHttpHeaders): boolean {
  return headers[sumHeader] === greetingSum(headers);
}

function sealed(headers: Record<string, string>): Record<string, string> {
  return { ...headers, [sumHeader]: greetingSum(headers) };
}

/** The greeting of a request that opens no link. */
export function callerHeaders(greeting: Greeting): Record<string, string> {
  return sealed(ownHeaders(greeting));
}

export function helloHeaders(hello: Hello): Record<string, string> {
  const own = sealed({ ...ownHeaders(hello), "slct-lane": hello.lane });
  return { connection: "Upgrade", upgrade: peerProtocol, ...own };
}

function ownHeaders({ clusterId, mark, from, to, instance, epoch, peer, version }: Greeting): Record<string, string> {
  return {
    ...(mark.founders !== "" && { "slct-founders": mark.founders }),
    ...(mark.seed !== "" && { "slct-seed": mark.seed }),
    "slct-cluster": encodeURIComponent(clusterId),
    "slct-node": encodeURIComponent(from),
    "slct-to": encodeURIComponent(to),
    "slct-instance": instance,
    "slct-epoch": String(epoch),
    "slct-peer": encodeURIComponent(peer),
    "slct-version": String(version),
  };
}

/** The fields that the dialed node sends in its response. */
export type Host = Pick<Greeting, "instance" | "version">;

/** The response that opens a link. */
export function welcome(self: NodeId, { instance, version }: Host): string {
  const lines = ["HTTP/1.1 101 Switching Protocols", "Connection: Upgrade", `Upgrade: ${peerProtocol}`];
  const node = encodeURIComponent(self);
  const own = sealed({
    "slct-node": node,
    "slct-instance": instance,
    "slct-version": String(version),
    // These are the formats of the two frames that this node reads.
    "slct-status": "3",
    "slct-pulses": "2",
  });
  for (const [name, value] of Object.entries(own)) lines.push(`${name}: ${value}`);
  return `${lines.join("\r\n")}\r\n\r\n`;
}

/** Reads the response. Returns undefined if it is from another node, of another protocol, or damaged. */
export function welcomedBy(headers: IncomingHttpHeaders, to: NodeId): Host | undefined {
  const fits = headers.upgrade === peerProtocol && isWhole(headers) && headers["slct-node"] === encodeURIComponent(to);
  const instance = fits ? decodeInstance(headers["slct-instance"]) : undefined;
  return instance === undefined ? undefined : { instance, version: decodeNumber(headers["slct-version"]) };
}

/** Headers of a refusal. */
export function refusalHeaders({
  status,
  reason,
  ban,
}: Readonly<Omit<HandshakeResponse, "status"> & { status: number }>): Record<string, string> {
  return { "slct-reason": reason, ...(status === 426 && { upgrade: peerProtocol }), ...(ban && { "slct-ban": ban }) };
}

/** The reason of a refusal, for the log of the refused node. Not every node sends one. */
export function reasonOf(headers: IncomingHttpHeaders): string {
  return typeof headers["slct-reason"] === "string" ? headers["slct-reason"] : "no reason given";
}

/** The reason if the refusal lasts. */
export function banOf(headers: IncomingHttpHeaders): Ban | undefined {
  return bans.find((one) => one === headers["slct-ban"]);
}

/** Checks a request that opens a link. Only its headers have been read. */
export function admitLink(request: PeerRequest, rule: ConnectionRule): Admission<Hello> {
  const { headers } = request;
  if (request.url !== peerPath) return refuse(404, "there is nothing here");
  if (request.method !== "GET") return refuse(405, "GET opens a peer link");
  if (headers.upgrade !== peerProtocol) return refuse(426, `this port speaks ${peerProtocol}`);
  const admission = admitCaller(request, rule);
  if (!admission.ok) return admission;
  const lane = lanes.find((one) => one === headers["slct-lane"]);
  return lane === undefined
    ? refuse(400, "slct-lane is unknown")
    : { ok: true, greeting: { ...admission.greeting, lane } };
}

/** Checks the sender of any request, whether it opens a link or not. */
export function admitCaller({ headers }: PeerRequest, rule: ConnectionRule): Admission<Greeting> {
  if (headers["content-length"] !== undefined || headers["transfer-encoding"] !== undefined)
    return refuse(400, "requests between peers have no body");
  if (!isWhole(headers)) return refuse(400, "the greeting is damaged");
  const greeting = readGreeting(headers);
  const refusal = rule.refusalOf(greeting);
  return refusal === undefined ? { ok: true, greeting } : { ok: false, ...responses[refusal] };
}

function refuse(status: HandshakeResponse["status"], reason: string): { readonly ok: false } & HandshakeResponse {
  return { ok: false, status, reason };
}

function readGreeting(headers: IncomingHttpHeaders): Greeting {
  return {
    clusterId: decodeText(headers["slct-cluster"]),
    mark: { founders: decodeText(headers["slct-founders"]), seed: decodeText(headers["slct-seed"]) },
    from: decodeText(headers["slct-node"]),
    to: decodeText(headers["slct-to"]),
    instance: decodeInstance(headers["slct-instance"]) ?? "",
    epoch: decodeNumber(headers["slct-epoch"]),
    peer: decodeAddress(headers["slct-peer"]),
    version: decodeNumber(headers["slct-version"]),
  };
}

type Header = string | string[] | undefined;

/** Empty if it is missing or damaged. */
function decodeText(value: Header): string {
  if (typeof value !== "string") return "";
  try {
    return decodeURIComponent(value);
  } catch {
    return "";
  }
}

function decodeInstance(value: Header): string | undefined {
  return typeof value === "string" && instancePattern.test(value) ? value : undefined;
}

/** Empty if it is not `host:port`. */
function decodeAddress(value: Header): string {
  const address = decodeText(value);
  return /^[A-Za-z0-9.:[\]_-]{1,255}:[1-9]\d{0,4}$/.test(address) ? address : "";
}

/** 0 if it is not a positive safe integer. */
function decodeNumber(value: Header): number {
  if (typeof value !== "string" || !/^[1-9][0-9]{0,15}$/.test(value)) return 0;
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : 0;
}
