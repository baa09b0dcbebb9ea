/**
 * The bytes of a frame: `length (4) · CRC-32 of the rest (4) · header length (4) · header (msgpack) · blobs`.
 *
 * The header is a flat array; its first element fixes its shape. The data of entries and forwarded commands follows as
 * it is, so neither side copies or parses it. A length of 0 is a ping. The checksum is needed because that of TCP is
 * weak and ends at each proxy: one flipped bit could change a vote or an entry. Decoding: frame-parser.ts and
 * frame-decoder.ts.
 */
import { crc32 } from "node:zlib";
import { encode, entryBytesMax } from "../codec.ts";
import { invariant, unreachable } from "../../protocol/frozen/invariant.ts";
import type { Message, Role } from "../../raft/types.ts";
import type { WorkerHeartbeat } from "../../protocol/http/worker-heartbeat.ts";
import type { Frame, NodeStatus, Refused } from "../links.ts";
import { snapshotSteps, alarmKinds, refusalCodes, type MembershipRequest } from "../links.ts";

/** Room for a frame without the data of its one entry. IDs of nodes have at most 64 bytes, numbers 9. */
const frameHeadBytesMax = 64 * 1024;
/**
 * The largest frame that is sent or accepted, without its length field. Released versions accept 20 MiB: with a higher
 * limit, a cluster could not be upgraded node by node.
 */
export const frameBytesMax = entryBytesMax + frameHeadBytesMax;
/** The most entries, proposals or numbers in one frame. */
export const frameItemsMax = 1 << 19;
/** No ID of a state is longer, so a longer prefix of a token covers nothing. */
export const prefixBytesMax = 4096;
export const lengthBytes = 4;
export const checksumBytes = 4;
const headerAt = lengthBytes + checksumBytes;
const prefixBytes = headerAt + 4;
/** Smaller blobs are copied next to the header: that costs less than another piece of a gathered write. */
const inlineBytesMax = 4096;

export const roles = ["follower", "preCandidate", "candidate", "leader"] as const satisfies readonly Role[];
export const refusals = [
  "not_leader",
  "overloaded",
  "disk_low",
  "state_mismatch",
] as const satisfies readonly Refused["reason"][];
export const messageTypes = [
  "RequestVote",
  "RequestVoteResponse",
  "AppendEntries",
  "AppendEntriesResponse",
  "Heartbeat",
  "HeartbeatResponse",
  "ReadIndex",
  "ReadIndexResponse",
  "TimeoutNow",
] as const satisfies readonly Message["type"][];
export const kinds = [
  "raft",
  "forward",
  "refused",
  "status",
  "ask",
  "told",
  "snapshot",
  "pulses",
] as const satisfies readonly Frame["kind"][];
export const requestKinds = [
  "add",
  "remove",
  "transfer",
  "move",
] as const satisfies readonly MembershipRequest["kind"][];
export const responseCodes = ["again", ...refusalCodes] as const;

export interface EncodedFrame {
  /** The parts of the frame, to be written in this order. */
  readonly pieces: readonly Uint8Array[];
  readonly bytes: number;
}

type Blob = { readonly data: Uint8Array };
type Field = string | number | boolean | null | readonly (number | string)[];

/**
 * The pieces refer to the data of the frame and do not copy it. The result may be larger than {@link frameBytesMax}.
 */
export function encodeFrame(frame: Frame): EncodedFrame {
  const fields: Field[] = [kinds.indexOf(frame.kind)];
  const blobs = encodeFields(frame, fields);
  const header = encode(fields);
  let blobBytes = 0;
  for (const { data } of blobs) blobBytes += data.length;
  const smallEnd = endOfSmall(blobs, 0);
  const head = Buffer.allocUnsafe(prefixBytes + header.length + smallEnd.bytes);
  head.writeUInt32BE(prefixBytes - lengthBytes + header.length + blobBytes, 0);
  head.writeUInt32BE(header.length, headerAt);
  head.set(header, prefixBytes);
  copySmall(blobs, 0, smallEnd.index, head, prefixBytes + header.length);
  const pieces: [Buffer, ...Uint8Array[]] = [head];
  for (let at = smallEnd.index; at < blobs.length;) {
    const large = blobs[at++];
    if (large !== undefined) pieces.push(large.data);
    const end = endOfSmall(blobs, at);
    if (end.bytes > 0) pieces.push(copySmall(blobs, at, end.index, Buffer.allocUnsafe(end.bytes), 0));
    at = end.index;
  }
  head.writeUInt32BE(checksumOf(pieces), lengthBytes);
  return { pieces, bytes: prefixBytes + header.length + blobBytes };
}

function checksumOf([head, ...rest]: readonly [Buffer, ...Uint8Array[]]): number {
  let sum = crc32(head.subarray(headerAt));
  for (const piece of rest) sum = crc32(piece, sum);
  return sum;
}

/** The end and the size of the run of small blobs that begins at `from`. */
function endOfSmall(blobs: readonly Blob[], from: number): { readonly index: number; readonly bytes: number } {
  let bytes = 0;
  let index = from;
  for (; index < blobs.length; index++) {
    const length = blobs[index]?.data.length ?? 0;
    if (length > inlineBytesMax) break;
    bytes += length;
  }
  return { index, bytes };
}

function copySmall(blobs: readonly Blob[], from: number, to: number, target: Buffer, offset: number): Buffer {
  for (let index = from; index < to; index++) {
    const data = blobs[index]?.data;
    if (data === undefined) continue;
    target.set(data, offset);
    offset += data.length;
  }
  return target;
}

function encodeFields(frame: Frame, fields: Field[]): readonly Blob[] {
  switch (frame.kind) {
    case "raft":
      return encodeMessage(frame.message, fields);
    case "forward": {
      const lengths: number[] = [];
      for (const { seq, data } of frame.proposals) lengths.push(seq, data.length);
      fields.push(frame.origin, frame.epoch, frame.term, lengths);
      return frame.proposals;
    }
    case "refused":
      fields.push(frame.epoch, frame.term, refusals.indexOf(frame.reason), frame.seqs);
      return [];
    case "status":
      encodeStatus(frame.status, fields);
      return [];
    case "pulses":
      fields.push(frame.pulses.map(({ worker }) => worker));
      if (!frame.pulses.every(isForAll)) fields.push(frame.pulses.flatMap(countedPrefixes));
      return [];
    case "ask": {
      const { number, request } = frame;
      const [peer, api] = "peer" in request ? [request.peer, request.api] : ["", ""];
      fields.push(number, requestKinds.indexOf(request.kind), request.id, peer, api);
      return [];
    }
    case "told": {
      const { number, answer: response } = frame;
      fields.push(number, response.ok);
      if (response.ok) fields.push(response.index, response.changed);
      else fields.push(responseCodes.indexOf(response.code), response.message);
      return [];
    }
    case "snapshot": {
      const { step, id, term, index, lastTerm } = frame;
      fields.push(snapshotSteps.indexOf(step), id, term, index, lastTerm);
      return [];
    }
    default:
      return unreachable(frame);
  }
}

function encodeMessage(message: Message, fields: Field[]): readonly Blob[] {
  fields.push(messageTypes.indexOf(message.type), message.from, message.to, message.term);
  switch (message.type) {
    case "RequestVote":
      fields.push(message.preVote, message.force, message.lastLogIndex, message.lastLogTerm);
      return [];
    case "RequestVoteResponse":
      fields.push(message.preVote, message.granted);
      return [];
    case "AppendEntries": {
      const { prevLogIndex, prevLogTerm, entries, leaderCommit } = message;
      const first = entries[0];
      // Only the first index is sent: the others follow from it.
      invariant(first === undefined || first.index === prevLogIndex + 1, "entries continue the log at prevLogIndex");
      const lengths: number[] = [];
      const configurations: number[] = [];
      for (const [position, { term, data, kind }] of entries.entries()) {
        lengths.push(term, data.length);
        if (kind === "configuration") configurations.push(position);
      }
      fields.push(prevLogIndex, prevLogTerm, leaderCommit, lengths, configurations);
      return entries;
    }
    case "AppendEntriesResponse": {
      const { prevLogIndex, success, matchIndex, hint } = message;
      fields.push(prevLogIndex, success, matchIndex, hint === undefined ? null : [hint.index, hint.term]);
      return [];
    }
    case "Heartbeat":
      fields.push(message.leaderCommit, message.context);
      return [];
    case "HeartbeatResponse":
    case "ReadIndex":
      fields.push(message.context);
      return [];
    case "ReadIndexResponse":
      fields.push(message.context, message.index);
      return [];
    case "TimeoutNow":
      return [];
    default:
      return unreachable(message);
  }
}

function encodeStatus(status: NodeStatus, fields: Field[]): void {
  fields.push(status.id, status.api, roles.indexOf(status.role), status.term, status.leader);
  fields.push(status.lastIndex, status.commitIndex, status.appliedIndex, status.flushedIndex);
  fields.push(status.stateHash?.index ?? null, status.stateHash?.hash ?? null);
  fields.push(status.dbBytes, status.atMs, status.version);
  fields.push(status.instance, status.instances.flat());
  fields.push(status.diskFreeBytes ?? null);
  fields.push(status.alarms.flatMap(({ kind, sinceMs, about }) => [alarmKinds.indexOf(kind), sinceMs, about]));
  const { tokens, backup, settings } = status;
  if (tokens !== undefined || backup !== undefined || settings !== undefined) fields.push(tokens ?? null);
  if (backup !== undefined)
    fields.push(backup.url, backup.isEncrypted, backup.isUploading, backup.index, backup.lagMs, backup.problem);
  if (settings !== undefined)
    fields.push(settings.backupProof, settings.valuesProof, settings.keyId, settings.outdated);
}

function countedPrefixes({ prefixes }: WorkerHeartbeat): (number | string)[] {
  const usable = prefixes.filter((prefix) => Buffer.byteLength(prefix) <= prefixBytesMax);
  return [usable.length, ...usable];
}

/** Whether the heartbeat covers all states. Only such heartbeats fit into format 1 of the frame. */
function isForAll({ prefixes }: WorkerHeartbeat): boolean {
  return prefixes.length === 1 && prefixes[0] === "";
}
