/**
 * Names of what belongs to a process: its state and its channels.
 *
 * The process `order` with the key `17` is the state `order/17`. It ends by closing the channel `order/17/result`, and
 * is cancelled by closing `order/17/cancel`. A program in any language can use these names through the API.
 */
import { SlctError } from "./errors.js";
import { fingerprint, longFingerprint } from "./fingerprint.js";
import type { RunningData } from "./process-data.js";

/** Leaves room for the names of the process' channels, which have at most 256 bytes. */
const idBytesMax = 180;
const encoder = new TextEncoder();
const processName = /^[A-Za-z0-9_.-]+$/;

/** With a `prefix`, as messages have, a long key is replaced by its fingerprint. @throws SlctError `bad_id` */
export function processId(name: string, key: string, prefix = ""): string {
  checkProcessName(name);
  const id = `${name}/${prefix}${key}`;
  if (key !== "" && encoder.encode(id).length <= idBytesMax) return id;
  if (key !== "" && prefix !== "") return processId(name, longFingerprint(prefix + key));
  const message = `the ID of a process has a key and at most ${idBytesMax} bytes: ${JSON.stringify(id)}`;
  throw new SlctError("bad_id", message);
}

/** Letters, digits, `_`, `-` and `.`. A slash separates the name from the key. @throws SlctError `bad_id` */
export function checkProcessName(name: string): void {
  if (!processName.test(name)) throw new SlctError("bad_id", `not a name of a process: ${JSON.stringify(name)}`);
}

/** The prefix of the IDs of all processes with this name. */
export function prefixOf(name: string): string {
  return `${name}/`;
}

export function resultChannel(id: string): string {
  return `${id}/result`;
}

/** An inbox of a process. An object receives its messages in the one without a name. */
export function inboxChannel(id: string, name?: string): string {
  return name === undefined ? `${id}/in` : `${inboxPrefix(id)}${partOf(name)}`;
}

export function inboxPrefix(id: string): string {
  return `${id}/~in/`;
}

/** The channel that is closed with the values of a stream from `offset` on. */
export function streamChannel(id: string, name: string, offset: number): string {
  return `${id}/~out/${partOf(name)}/${offset}`;
}

/** This channel is closed as long as this run of the process exists. A limit reads it to notice a deleted run. */
export function permitChannel(id: string, { seed, retried }: Pick<RunningData, "seed" | "retried">): string {
  return `${id}/~permit/${fingerprint(seed)}.${retried?.round ?? 0}`;
}

const partBytesMax = 48;

/** Any text as a part of a name. Long and unusual ones are replaced by their fingerprint. */
export function partOf(text: string): string {
  const isPlain = /^[^/\p{Cc}\p{Cs}]+$/u.test(text) && encoder.encode(text).length <= partBytesMax;
  return isPlain ? text : longFingerprint(text);
}

/** The channel for heartbeats of an activity that is completed from outside by its token. */
export function heartbeatChannel(token: string): string {
  return `${token}/heartbeat`;
}

/** All channel names that a process uses, with its ID in front. */
const own = /^(.+)\/(?:result|cancel|in|~(?:in|out|permit)\/.+|c\/[\d.@]+|p\/[\d.@]+\/[0-9a-f]{32}(?:\/heartbeat)?)$/;

/** The ID of the process that a channel belongs to, judged by its name. */
export function ownerOf(chan: string): string | undefined {
  return own.exec(chan)?.[1];
}

export function cancelChannel(id: string): string {
  return `${id}/cancel`;
}

/** The channels that every process has. They belong to its state, and go with it. */
export function ownChannels(id: string): readonly string[] {
  return [cancelChannel(id), resultChannel(id)];
}

export function isInboxOf(id: string, chan: string): boolean {
  return chan.startsWith(inboxPrefix(id));
}

export function isPromiseOf(id: string, chan: string): boolean {
  return chan.startsWith(`${id}/p/`) && !chan.endsWith("/heartbeat");
}
