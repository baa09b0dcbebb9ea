/**
 * What the files of LevelDB have in common: blocks of log files, numbers and checksums.
 * Source: doc/log_format.md, util/coding.cc and util/crc32c.h of LevelDB.
 */

/** Whether a file of this name is a table. It begins with its number. */
export function isTable(name: string): boolean {
  return /^\d+\.(ldb|sst)$/.test(name);
}

/**
 * The MANIFEST and the log of LevelDB are divided into blocks of this size, and their records into fragments within a
 * block.
 */
export const blockBytes = 32 * 1024;
/** `checksum (4 bytes) · length (2) · type (1)`. */
export const fragmentHeaderBytes = 7;
/** A fragment is a full record, or the first, a middle or the last part of one. */
export const fragmentTypes = { full: 1, first: 2, middle: 3, last: 4 } as const;

/**
 * The length of the data in the fragment at `at`; undefined if it is damaged.
 * @param end that of the block
 */
export function intactLength(bytes: Buffer, at: number, end: number, lengthMask = 0): number | undefined {
  const length = bytes.readUInt16LE(at + 4) ^ lengthMask;
  const type = bytes[at + 6] ?? 0;
  const dataEnd = at + fragmentHeaderBytes + length;
  if (type < fragmentTypes.full || type > fragmentTypes.last || dataEnd > end) return undefined;
  return bytes.readUInt32LE(at) === checksumOf(bytes, at + 6, dataEnd) ? length : undefined;
}

/** Reads numbers of variable length, one after the other. */
export class NumberReader {
  readonly #bytes: Buffer;
  /** Offset of the next number. */
  at: number;

  constructor(bytes: Buffer, at = 0) {
    this.#bytes = bytes;
    this.at = at;
  }

  /** The next number; NaN if the bytes end within it. */
  next(): number {
    for (let value = 0, unit = 1; ; unit *= 128) {
      const byte = this.#bytes[this.at++];
      if (byte === undefined) return NaN;
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
  }
}

/**
 * The checksum of the bytes in [from, to), as LevelDB stores it: rotated and with an offset, because a CRC of data that
 * contain CRCs is weak.
 */
export function checksumOf(bytes: Buffer, from: number, to: number): number {
  const crc = crc32c(bytes, from, to);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}

/** At `256 * zeros + byte`, it has the remainder of that byte followed by so many zeros. */
const table = Int32Array.from({ length: 4 * 256 }, (_, n) => {
  let c = n & 0xff;
  for (let bit = 0; bit < 8 * (1 + (n >> 8)); bit++) c = (c & 1) === 1 ? (c >>> 1) ^ 0x82f63b78 : c >>> 1;
  return c;
});

function remainder(bits: number, zeros: number): number {
  return table[256 * zeros + (bits & 0xff)] ?? 0;
}

/** CRC-32C (Castagnoli), which node:zlib does not have. It takes four bytes at a time, because a start may check gigabytes. */
function crc32c(bytes: Buffer, from: number, to: number): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let c = -1;
  let at = from;
  for (; at + 4 <= to; at += 4) {
    c ^= view.getInt32(at, true);
    c = remainder(c, 3) ^ remainder(c >>> 8, 2) ^ remainder(c >>> 16, 1) ^ remainder(c >>> 24, 0);
  }
  for (; at < to; at++) c = (c >>> 8) ^ remainder(c ^ view.getUint8(at), 0);
  return ~c >>> 0;
}
