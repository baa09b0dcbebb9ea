/**
 * The format of stored records (store formats 1 to 6), and the hash of all records.
 *
 * After damage, LevelDB may return a wrong value or none, without an error. Therefore each record has a checksum over
 * its key and value, and the store keeps a hash of all records (docs/decisions/003-hash-of-all-records.md).
 */
import { crc32, inflateRawSync, zstdDecompressSync } from "node:zlib";
import { decode, encode } from "../codec.ts";
import { newestVersion } from "../../protocol/frozen/versions.ts";
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { Index, Term } from "../../raft/types.ts";
import { keys } from "../../select/keys.ts";
import type { Account } from "./value-files/value-files.ts";
import type { ValuePosition } from "./value-files/reader.ts";

/** A record is `checksum (4 bytes, little endian) · msgpack`. */
const checksumBytes = 4;

/** The first byte of binary data in msgpack, if their length follows in 16 or 32 bits. */
const bin16 = 0xc5;
const bin32 = 0xc6;
/** Records of this size or more are in the value files, and LevelDB holds a pointer. */
export const largeBytes = 1024;
/**
 * A pointer is `checksum · mark (1 byte) · checksum of the record · file · offset · length`, 4 bytes each except the
 * mark. No msgpack value starts with the mark.
 */
const pointerMark = 0xc1;
const pointerBytes = 21;

/**
 * A compressed binary value is `checksum of the record · mark (1 byte) · own checksum (4) · compressed bytes`. It keeps the
 * checksum of its plain form, so the hash of all records does not depend on the compressor. The mark would begin
 * an extension of msgpack, which no record is.
 */
const compressedMark = 0xc9;
/** The first bytes of a frame of Zstandard. Other compressed bytes are raw DEFLATE, which zlib never begins like this. */
const zstandardMagic = 0xfd2fb528;
const compressedHeadBytes = 9;
/** The first cluster version whose records can be compressed. */
export const compressingVersion = 5;

/** The name of the member that only a packed state has (select/states/packed.ts), in msgpack. */
const packedName = Buffer.from(encode("packed"));
const stateRoot = keys.state("");

/**
 * Whether the record goes to a value file. A packed state does at any size: nothing changes it until retention removes it, so
 * LevelDB would only copy it from merge to merge. It does no harm if the data of another state has the same bytes.
 */
export function belongsInValueFile(key: string, stored: Buffer): boolean {
  return stored.length >= largeBytes || (key.startsWith(stateRoot) && stored.includes(packedName));
}

/** Where a large record is. */
export interface Pointer {
  readonly place: ValuePosition;
  /** Checksum of the record. */
  readonly sum: number;
}

export interface StoredRecord {
  readonly bytes: Buffer;
  /** CRC-32 of the key followed by the encoded value. */
  readonly sum: number;
}

export function encodeRecord(key: string, value: unknown, keySum = crc32(key)): StoredRecord {
  const bytes = encode(value, checksumBytes);
  const sum = crc32(bytes.subarray(checksumBytes), keySum);
  bytes.writeUInt32LE(sum);
  return { bytes, sum };
}

/**
 * Encodes the start of the record of a large binary value. Followed by the value, it is what {@link encodeRecord}
 * returns. That saves a copy of the value, which would cost more than everything else in writing it.
 */
export function encodeBytesHead(key: string, value: Uint8Array, keySum = crc32(key)): StoredRecord {
  invariant(value.length >= largeBytes, "small values are copied");
  const isShort = value.length < 2 ** 16;
  const bytes = Buffer.allocUnsafe(checksumBytes + (isShort ? 3 : 5));
  bytes[checksumBytes] = isShort ? bin16 : bin32;
  if (isShort) bytes.writeUInt16BE(value.length, checksumBytes + 1);
  else bytes.writeUInt32BE(value.length, checksumBytes + 1);
  const sum = crc32(value, crc32(bytes.subarray(checksumBytes), keySum));
  bytes.writeUInt32LE(sum);
  return { bytes, sum };
}

/** @param sum the checksum of the record of the value that this frame of Zstandard stands for */
export function encodeCompressed(key: string, sum: number, frame: Buffer): Buffer {
  const stored = Buffer.concat([Buffer.allocUnsafe(compressedHeadBytes), frame]);
  stored.writeUInt32LE(sum);
  stored[checksumBytes] = compressedMark;
  stored.writeUInt32LE(ownSumOf(key, stored), checksumBytes + 1);
  return stored;
}

function isCompressed(stored: Buffer): boolean {
  return stored[checksumBytes] === compressedMark && stored.length > compressedHeadBytes;
}

function ownSumOf(key: string, compressed: Buffer): number {
  return crc32(compressed.subarray(compressedHeadBytes), crc32(compressed.subarray(0, checksumBytes), crc32(key)));
}

/** The checksum of a record; undefined if the record is not what was stored for `key`. */
export function checkRecord(key: string, stored: Buffer): number | undefined {
  if (stored.length <= checksumBytes) return undefined;
  if (isCompressed(stored))
    return stored.readUInt32LE(checksumBytes + 1) === ownSumOf(key, stored) ? stored.readUInt32LE() : undefined;
  const sum = crc32(stored.subarray(checksumBytes), crc32(key));
  return stored.readUInt32LE() === sum ? sum : undefined;
}

export function encodePointer(key: string, { place: { file, offset, length }, sum }: Pointer): Buffer {
  const bytes = Buffer.allocUnsafe(pointerBytes);
  bytes[checksumBytes] = pointerMark;
  bytes.writeUInt32LE(sum, 5);
  bytes.writeUInt32LE(file, 9);
  bytes.writeUInt32LE(offset, 13);
  bytes.writeUInt32LE(length, 17);
  bytes.writeUInt32LE(crc32(bytes.subarray(checksumBytes), crc32(key)));
  return bytes;
}

/** @param held the bytes in LevelDB, already checked. @returns undefined if they are the record itself */
export function decodePointer(held: Buffer): Pointer | undefined {
  if (held.length !== pointerBytes || held[checksumBytes] !== pointerMark) return undefined;
  const place = { file: held.readUInt32LE(9), offset: held.readUInt32LE(13), length: held.readUInt32LE(17) };
  return { place, sum: held.readUInt32LE(5) };
}

/** @param stored a record that was checked */
export function decodeRecord(stored: Buffer): unknown {
  if (!isCompressed(stored)) return decode(stored.subarray(checksumBytes));
  const expand = stored.readUInt32LE(compressedHeadBytes) === zstandardMagic ? zstdDecompressSync : inflateRawSync;
  return expand(stored.subarray(compressedHeadBytes));
}

/** The sum of a 64-bit hash per record. It does not depend on the order of writes, so it is equal on all replicas. */
export class StateHash {
  #low: number;
  #high: number;
  #records: number;

  constructor(low = 0, high = 0, records = 0) {
    this.#low = low;
    this.#high = high;
    this.#records = records;
  }

  /** @param digits see {@link StateHash.digits} */
  static parse(digits: string, records: number): StateHash {
    return new StateHash(Number.parseInt(digits.slice(8), 16), Number.parseInt(digits.slice(0, 8), 16), records);
  }

  add(key: string, sum: number, keySum = crc32(key)): void {
    this.#low = (this.#low + lowOf(keySum, sum)) >>> 0;
    this.#high = (this.#high + highOf(keySum, sum)) >>> 0;
    this.#records++;
  }

  remove(key: string, sum: number, keySum = crc32(key)): void {
    this.#low = (this.#low - lowOf(keySum, sum)) >>> 0;
    this.#high = (this.#high - highOf(keySum, sum)) >>> 0;
    this.#records--;
  }

  copy(): StateHash {
    return new StateHash(this.#low, this.#high, this.#records);
  }

  /** Sixteen hexadecimal digits. */
  get digits(): string {
    return [this.#high, this.#low].map((lane) => lane.toString(16).padStart(8, "0")).join("");
  }

  get records(): number {
    return this.#records;
  }

  get parts(): readonly [low: number, high: number, records: number] {
    return [this.#low, this.#high, this.#records];
  }
}

/** The two halves of the 64-bit hash. In each, different checksums of the same key give different numbers. */
function lowOf(keySum: number, sum: number): number {
  return scramble(sum ^ Math.imul(keySum, 0x9e3779b1));
}

function highOf(keySum: number, sum: number): number {
  return scramble((Math.imul(sum, 0x85ebca6b) + keySum + 0x27d4eb2f) | 0);
}

/** Mixes the bits of a number. Different numbers give different results. */
function scramble(n: number): number {
  let h = n;
  h = Math.imul(h ^ (h >>> 16), 0x7feb352d);
  h = Math.imul(h ^ (h >>> 15), 0x846ca68b);
  return (h ^ (h >>> 16)) >>> 0;
}

// ----------------------------------------------------------------------------------------------- the applied mark

/** This key is outside of all ranges of the engine's keys (select/keys.ts). */
export const appliedKey = "\0applied";
/** The format of cluster version 1; each later version has the next one, so that a program refuses records that it does not know. */
const firstFormat = 2;
/** The format without value files. Its large records stay in LevelDB until they change. */
const formatBefore = 1;

/** The state of the store after a batch, written in the same batch. */
export interface AppliedMark {
  readonly index: Index;
  readonly term: Term;
  readonly hash: StateHash;
  /** The value files that LevelDB points to. */
  readonly values: readonly Account[];
  /** The store was closed properly after this batch. */
  readonly closed: boolean;
  /** The cluster version of the records. */
  readonly version: number;
}

export function encodeApplied({ index, term, hash, values, closed, version }: AppliedMark): Buffer {
  const accounts = values.map(({ file, bytes, dead }) => [file, bytes, dead]);
  return encodeRecord(appliedKey, [firstFormat + version - 1, index, term, ...hash.parts, closed, accounts]).bytes;
}

/** The mark; undefined if it is damaged. @throws Error when a later version wrote it */
export function decodeApplied(stored: Buffer): AppliedMark | undefined {
  if (checkRecord(appliedKey, stored) === undefined) return undefined;
  const fields = decodeRecord(stored) as [
    number,
    Index,
    Term,
    number,
    number,
    number,
    boolean,
    [number, number, number][]?,
  ];
  const [format, index, term, low, high, records, closed, accounts = []] = fields;
  const newest = firstFormat + newestVersion - 1;
  if (format < formatBefore || format > newest)
    throw new Error(
      `the store has format ${format}, and this program knows ${newest}: start the version of slct that wrote it, or a later one`,
    );
  const version = Math.max(1, format - firstFormat + 1);
  const values = accounts.map(([file, bytes, dead]) => ({ file, bytes, dead }));
  return { index, term, hash: new StateHash(low, high, records), values, closed, version };
}

/** A key, and the bytes that are stored for it. */
export type StoredPair = readonly [key: string, stored: Buffer];
