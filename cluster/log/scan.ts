/**
 * Reads the records of one segment, and decides what the first unreadable place is: an unfinished write, which may be
 * dropped because nobody was told that it succeeded, or damage to acknowledged records, which must never be dropped.
 *
 * A log that is cut at damaged records loses committed entries ("Protocol-Aware Recovery", FAST '18). One case of
 * damage still looks like an unfinished write: several wrong bits in the last batch before a crash, with no mark behind
 * it.
 */
import { crc32 } from "node:zlib";
import {
  align,
  decodeMark,
  pageBytes,
  readBody,
  readHeader,
  recordBytes,
  recordHeaderBytes,
  sectorBytes,
  type RecordHeader,
} from "./format.ts";

/** An intact record and its place. */
export interface FoundRecord {
  readonly header: RecordHeader;
  readonly body: Buffer;
  readonly offset: number;
}

/** The content of a segment. */
export interface SegmentBytes {
  readonly bytes: Buffer;
  readonly segment: number;
  readonly seed: number;
  /** The file holds zeros behind the last record, unless a mark says `hasRemains`. */
  readonly fresh: boolean;
}

/** Where the next batch starts, and how it continues the chain. */
export interface Cursor {
  readonly offset: number;
  /** Header checksum of the record before. */
  readonly prev: number;
  /** The number of the next batch; undefined: unknown, at the start of the first segment that is left. */
  readonly batch: number | undefined;
}

export interface BatchStop {
  readonly ok: false;
  /** Offset of the record that could not be read. */
  readonly offset: number;
  /** The header of that record, if the header is intact. */
  readonly header?: RecordHeader;
}

export type BatchRead =
  { readonly ok: true; readonly records: readonly FoundRecord[]; readonly next: Cursor } | BatchStop;

/** Reads one batch. */
export function readBatch(source: SegmentBytes, cursor: Cursor): BatchRead {
  const records: FoundRecord[] = [];
  let { offset, prev, batch } = cursor;
  for (;;) {
    const header = readHeader(source.bytes, offset, source);
    if (header === undefined || header.prev !== prev || (batch !== undefined && header.batch !== batch))
      return { ok: false, offset };
    const body = readBody(source.bytes, offset, header);
    if (body === undefined) return { ok: false, offset, header };
    records.push({ header, body, offset });
    ({ checksum: prev, batch } = header);
    offset += recordBytes(body.length);
    if (header.last) return { ok: true, records, next: { offset: align(offset, pageBytes), prev, batch: batch + 1 } };
  }
}

export interface SegmentScan {
  readonly batches: readonly (readonly FoundRecord[])[];
  readonly next: Cursor;
  /** Where reading stopped; undefined: at the seal, so the log continues in the next segment. */
  readonly stop: BatchStop | undefined;
  /** As in {@link SegmentBytes}, after the last mark. */
  readonly fresh: boolean;
}

export function scanSegment(source: SegmentBytes, from: Cursor): SegmentScan {
  const batches: (readonly FoundRecord[])[] = [];
  let next = from;
  let { fresh } = source;
  for (;;) {
    const read = readBatch(source, next);
    if (!read.ok) return { batches, next, stop: read, fresh };
    batches.push(read.records);
    next = read.next;
    const last = read.records.at(-1);
    if (last?.header.kind === "seal") return { batches, next, stop: undefined, fresh };
    if (last?.header.kind === "mark" && decodeMark(last.body).hasRemains) fresh = false;
  }
}

/** Why the unreadable place is damage; undefined if it is an unfinished write or simply the end of the log. */
export function findDamage(source: SegmentBytes, cursor: Cursor, stop: BatchStop): string | undefined {
  const later = laterBatch(source, cursor);
  if (later !== undefined)
    return `a record is unreadable, but batch ${later.batch} at offset ${later.offset} was written after it`;
  if (oneBitExplains(source, cursor, stop))
    return "a record is unreadable because of one flipped bit; an unfinished write does not look like that";
  if (source.fresh && isFullyWritten(source.bytes, stop))
    return "a record is unreadable although all of its sectors were written";
  return undefined;
}

/**
 * A batch is written only when the one before it is durable, so the header of a later batch proves that this one was.
 */
function laterBatch(source: SegmentBytes, cursor: Cursor): { batch: number; offset: number } | undefined {
  for (let { offset } = cursor; offset < source.bytes.length; offset += pageBytes) {
    const header = readHeader(source.bytes, offset, source);
    if (header !== undefined && header.batch > (cursor.batch ?? 0)) return { batch: header.batch, offset };
  }
  return undefined;
}

function oneBitExplains(source: SegmentBytes, cursor: Cursor, stop: BatchStop): boolean {
  const { bytes, segment, seed } = source;
  const { offset, header } = stop;
  if (header !== undefined) {
    const body = bytes.subarray(offset + recordHeaderBytes, offset + recordHeaderBytes + header.bodyBytes);
    return body.length === header.bodyBytes && isOneBitOff(crc32(body) ^ header.bodyChecksum, body.length);
  }
  if (offset + recordHeaderBytes > bytes.length) return false;
  const trial = Buffer.from(bytes.subarray(offset, offset + recordHeaderBytes));
  for (let bit = 0; bit < recordHeaderBytes * 8; bit++) {
    const at = bit >> 3;
    const mask = 1 << (bit & 7);
    trial[at] = (trial[at] ?? 0) ^ mask;
    const mended = readHeader(trial, 0, { segment, seed });
    if (mended !== undefined && (cursor.batch === undefined || mended.batch >= cursor.batch)) return true;
    trial[at] = (trial[at] ?? 0) ^ mask;
  }
  return false;
}

/**
 * Whether one flipped bit in `bytesLength` bytes changes their CRC-32 by `difference`.
 *
 * CRC is linear: a flipped bit changes it by a value that depends only on the distance of the bit from the end. These
 * values are the states of the shift register after a single one bit and then zeros.
 */
export function isOneBitOff(difference: number, bytesLength: number): boolean {
  const wanted = difference >>> 0;
  // The lowest bit of a byte comes first, so the highest bit of the last byte is nearest to the end.
  let state = 0xedb88320;
  for (let distance = 0; distance < bytesLength * 8; distance++) {
    if (state === wanted) return true;
    state = (state & 1) === 1 ? ((state >>> 1) ^ 0xedb88320) >>> 0 : state >>> 1;
  }
  return false;
}

/**
 * Whether the write of the record reached all its sectors. In a file that was zero before, every sector that is not
 * zero was written completely. So if there is no zero sector in the record, it was damaged after the write.
 */
function isFullyWritten(bytes: Buffer, { offset, header }: BatchStop): boolean {
  const end = offset + recordHeaderBytes + (header?.bodyBytes ?? 0);
  if (end > bytes.length) return false;
  for (let at = offset - (offset % sectorBytes); at < end; at += sectorBytes) {
    if (isZero(bytes.subarray(at, Math.min(at + sectorBytes, bytes.length)))) return false;
  }
  return true;
}

const zeros = Buffer.alloc(64 * 1024);

export function isZero(bytes: Buffer): boolean {
  for (let at = 0; at < bytes.length; at += zeros.length) {
    const part = bytes.subarray(at, at + zeros.length);
    if (zeros.compare(part, 0, part.length, 0, part.length) !== 0) return false;
  }
  return true;
}
