/**
 * Opens the log that an earlier run left: checks every segment that is needed, and rebuilds the index of entries.
 *
 * It refuses all damage that a crash cannot explain: damaged headers and records, missing, cut or swapped files, files
 * of another node, gaps between indexes. It drops only an unfinished write at the very end. It writes nothing.
 */
import { join } from "node:path";
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { HardState } from "../../raft/types.ts";
import type { LogFile } from "./files.ts";
import {
  decodeBegin,
  decodeHardState,
  decodeMark,
  decodeSegmentHeader,
  pageBytes,
  readHeader,
  type Floor,
} from "./format.ts";
import { EntryIndex } from "./entry-index.ts";
import {
  findDamage,
  isZero,
  readBatch,
  scanSegment,
  type Cursor,
  type FoundRecord,
  type SegmentBytes,
  type SegmentScan,
} from "./scan.ts";
import { segmentName, sequenceOf, type Segment, type SegmentOptions } from "./segments.ts";
import { damaged, StorageError } from "../disk/storage-error.ts";

export interface Recovered {
  /** The segments of the log, the current one last. */
  readonly live: readonly Segment[];
  /** The next segment, if the earlier run prepared it. It is empty. */
  readonly next: Segment | undefined;
  /** Segments that are no longer needed, because a compaction was interrupted. */
  readonly leftovers: readonly Segment[];
  readonly index: EntryIndex;
  readonly hardState: HardState;
  readonly floor: Floor;
  /** Where the next batch goes in the current segment. */
  readonly cursor: Cursor & { readonly batch: number };
  /** The current segment has its first record. */
  readonly begun: boolean;
  /** Header checksum of the previous segment's seal. */
  readonly sealChecksum: number;
  /**
   * The last batch; undefined in an empty log. The earlier run may have got an error for it: {@link LogWriter.repeat}.
   */
  readonly lastBatch: WrittenBatch | undefined;
  /** Where an unfinished write was dropped. */
  readonly torn: { readonly file: string; readonly offset: number } | undefined;
}

export interface WrittenBatch {
  readonly file: LogFile;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** An empty log in its first segment. */
export function newLog(segment: Segment): Recovered {
  return {
    live: [segment],
    next: undefined,
    leftovers: [],
    index: new EntryIndex(1, 0),
    hardState: { currentTerm: 0, votedFor: null, commitIndex: 0 },
    floor: { segment: 1, index: 1, prevTerm: 0 },
    cursor: { offset: pageBytes, prev: segment.seed, batch: 1 },
    begun: false,
    sealChecksum: 0,
    lastBatch: undefined,
    torn: undefined,
  };
}

/** The log in the directory; undefined if there is none. @throws StorageError `corrupt` or `foreign` */
export async function recoverLog(options: SegmentOptions, names: readonly string[]): Promise<Recovered | undefined> {
  const segments = await openSegments(options, names);
  try {
    if (segments.length === 0) return undefined;
    return new Recovery(options.dir, segments).run();
  } catch (error) {
    await Promise.all(segments.map(({ file }) => file.close()));
    throw error;
  }
}

async function openSegments(options: SegmentOptions, names: readonly string[]): Promise<Segment[]> {
  const segments: Segment[] = [];
  const opened: LogFile[] = [];
  try {
    for (const name of names) {
      const sequence = sequenceOf(name);
      if (sequence === undefined) continue;
      const file = await options.files.open(join(options.dir, name));
      opened.push(file);
      segments.push(checkSegment(options, sequence, file));
    }
  } catch (error) {
    await Promise.all(opened.map((file) => file.close()));
    throw error;
  }
  return segments;
}

function checkSegment({ clusterId, nodeId }: SegmentOptions, sequence: number, file: LogFile): Segment {
  const page = Buffer.alloc(pageBytes);
  if (file.bytes >= pageBytes) file.read(page, 0);
  const header = decodeSegmentHeader(page);
  const refuse = (kind: "corrupt" | "foreign", what: string) =>
    new StorageError(kind, what, { file: file.path, offset: 0 });
  if (header === undefined) throw refuse("corrupt", "the header of this log segment is damaged");
  if (header.clusterId !== clusterId || header.nodeId !== nodeId) {
    const owner = `node ${header.nodeId} of cluster ${header.clusterId}`;
    throw refuse("foreign", `this log segment belongs to ${owner}, not to node ${nodeId} of cluster ${clusterId}`);
  }
  if (header.sequence !== sequence)
    throw refuse("corrupt", `this file holds log segment ${header.sequence}: files were renamed or swapped`);
  if (header.bytes !== file.bytes)
    throw refuse("corrupt", `this log segment has ${file.bytes} bytes instead of ${header.bytes}`);
  return { sequence, seed: header.seed, fresh: header.fresh, file };
}

class Recovery {
  readonly #dir: string;
  readonly #segments: readonly Segment[];
  #index = new EntryIndex(1, 0);
  #hardState: HardState = { currentTerm: 0, votedFor: null, commitIndex: 0 };
  #floor: Floor = { segment: 1, index: 1, prevTerm: 0 };
  #began = false;
  #sealChecksum = 0;
  #lastBatch: WrittenBatch | undefined;

  constructor(dir: string, segments: readonly Segment[]) {
    this.#dir = dir;
    this.#segments = segments;
  }

  run(): Recovered {
    this.#floor = this.#findFloor();
    const needed = this.#segments.filter(({ sequence }) => sequence >= this.#floor.segment);
    for (const [position, { sequence }] of [...needed.entries()]) {
      if (sequence !== this.#floor.segment + position) throw this.#missing(this.#floor.segment + position);
    }
    let cursor = { prev: 0, batch: this.#floor.segment === 1 ? 1 : undefined };
    for (const [position, segment] of needed.entries()) {
      const source = load(segment);
      const scan = scanSegment(source, { ...cursor, offset: pageBytes, prev: segment.seed });
      this.#replay(segment, scan);
      const offset = scan.batches.at(-1)?.[0]?.offset;
      if (offset !== undefined)
        this.#lastBatch = { file: segment.file, offset, bytes: source.bytes.subarray(offset, scan.next.offset) };
      if (scan.stop === undefined) {
        this.#sealChecksum = scan.next.prev;
        cursor = { prev: 0, batch: scan.next.batch };
        continue;
      }
      return this.#finish(needed, position, { ...source, fresh: scan.fresh }, scan);
    }
    throw this.#missing(this.#floor.segment + needed.length);
  }

  /** The newest floor in the log. It is in the last segment that has records. */
  #findFloor(): Floor {
    for (const segment of this.#segments.toReversed()) {
      const source = load(segment);
      const start = { offset: pageBytes, prev: segment.seed, batch: undefined };
      if (!readBatch(source, start).ok) continue;
      const floors = scanSegment(source, start).batches.flat().flatMap(floorOf);
      const last = floors.at(-1);
      if (last !== undefined) return last;
    }
    const [first] = this.#segments;
    invariant(first !== undefined, "there is something to recover");
    if (first.sequence !== 1) throw this.#corrupt("no segment can be read from its start", first, pageBytes);
    return this.#floor;
  }

  #finish(needed: readonly Segment[], position: number, source: SegmentBytes, scan: SegmentScan): Recovered {
    const { stop, next } = scan;
    const segment = needed[position];
    const after = needed.slice(position + 1);
    invariant(stop !== undefined && segment !== undefined, "the log ends where reading stopped");
    const damage = findDamage(source, next, stop);
    if (damage !== undefined) throw this.#corrupt(damage, segment, stop.offset);
    if (after.length > 1 || after.some(isBegun))
      throw this.#corrupt("a record is unreadable, but the next segment was written after it", segment, stop.offset);
    invariant(next.batch !== undefined, "segment 1 has batch 1, every other one a known batch before");
    if (this.#index.first > this.#floor.index || this.#index.last < this.#floor.index - 1) {
      throw this.#corrupt(
        `the log should start at index ${this.#floor.index}, but holds ${this.#index.first} to ${this.#index.last}`,
        segment,
        stop.offset,
      );
    }
    this.#index.dropBelow(this.#floor.index, this.#floor.prevTerm);
    const hasRemains = source.fresh
      ? !isZero(source.bytes.subarray(next.offset))
      : stop.header !== undefined || stop.offset !== next.offset;
    const commitIndex = Math.min(this.#hardState.commitIndex, this.#index.last);
    return {
      live: needed.slice(0, position + 1),
      next: after[0],
      leftovers: this.#segments.filter(({ sequence }) => sequence < this.#floor.segment),
      index: this.#index,
      // The stored commit index may refer to entries of the write that was dropped. It is only a hint, so it can be
      // lowered.
      hardState: { ...this.#hardState, commitIndex },
      floor: this.#floor,
      cursor: { ...next, batch: next.batch },
      begun: next.offset > pageBytes,
      sealChecksum: this.#sealChecksum,
      lastBatch: this.#lastBatch,
      torn: hasRemains ? { file: segment.file.path, offset: stop.offset } : undefined,
    };
  }

  #replay(segment: Segment, scan: SegmentScan): void {
    for (const [position, batch] of scan.batches.entries()) {
      for (const [place, record] of batch.entries()) {
        const opens = position === 0 && place === 0;
        if (opens !== (record.header.kind === "begin"))
          throw this.#corrupt("a record is not where it belongs", segment, record.offset);
        this.#apply(segment, record);
      }
    }
  }

  #apply(segment: Segment, { header, body, offset }: FoundRecord): void {
    switch (header.kind) {
      case "begin": {
        const begin = decodeBegin(body);
        if (!this.#began) this.#index = new EntryIndex(header.index + 1, header.term);
        else if (begin.sealChecksum !== this.#sealChecksum || header.index !== this.#index.last) {
          throw this.#corrupt("this segment does not follow the one before it", segment, offset);
        }
        this.#began = true;
        this.#hardState = begin.hardState;
        this.#floor = begin.floor;
        return;
      }
      case "entry":
      case "configuration":
        if (header.index > this.#index.last + 1)
          throw this.#corrupt(`entry ${header.index} follows entry ${this.#index.last}`, segment, offset);
        // This entry replaces others, of which the first were in a segment that is gone. The term before it comes with
        // the floor.
        if (header.index < this.#index.first) this.#index = new EntryIndex(header.index, 0);
        this.#index.set(header.index, header.term, { segment: segment.sequence, offset, bodyBytes: body.length });
        return;
      case "hardState":
        this.#hardState = decodeHardState(body);
        return;
      case "mark":
        this.#floor = decodeMark(body).floor;
        return;
      case "seal":
        return;
    }
  }

  #corrupt(what: string, { file }: Segment, offset: number): StorageError {
    return damaged("log", what, { file: file.path, offset, index: this.#index.last });
  }

  #missing(sequence: number): StorageError {
    const file = join(this.#dir, segmentName(sequence));
    return damaged("log", "this segment is missing", { file, index: this.#index.last });
  }
}

function load({ file, sequence, seed, fresh }: Segment): SegmentBytes {
  const bytes = Buffer.allocUnsafeSlow(file.bytes);
  file.read(bytes, 0);
  return { bytes, segment: sequence, seed, fresh };
}

function isBegun({ file, sequence, seed }: Segment): boolean {
  const bytes = Buffer.alloc(pageBytes);
  file.read(bytes, pageBytes);
  return readHeader(bytes, 0, { segment: sequence, seed }) !== undefined;
}

function floorOf({ header, body }: FoundRecord): Floor[] {
  if (header.kind === "begin") return [decodeBegin(body).floor];
  return header.kind === "mark" ? [decodeMark(body).floor] : [];
}
