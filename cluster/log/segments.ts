/**
 * The files of the log. They are prepared before they are needed, and recycled.
 *
 *   <sequence>.seg   a segment, in use or prepared as the next one
 *   <n>.spare        a file to recycle
 *   <n>.new          a new file that is being filled with zeros
 *
 * A file is renamed to `.spare` before its header is overwritten, and to `.seg` afterwards. The name `.spare` is
 * durable before that. So a segment file always has the header of its own sequence, also after a power cut.
 */
import { join } from "node:path";
import { invariant } from "../../protocol/frozen/invariant.ts";
import { failpoint } from "../failpoint.ts";
import type { Files, LogFile } from "./files.ts";
import { decodeSegmentHeader, encodeSegmentHeader, pageBytes } from "./format.ts";

export interface Segment {
  readonly sequence: number;
  readonly seed: number;
  readonly fresh: boolean;
  readonly file: LogFile;
}

export interface SegmentOptions {
  readonly files: Files;
  readonly dir: string;
  readonly clusterId: string;
  readonly nodeId: string;
  /** Size of a segment file. */
  readonly segmentBytes: number;
}

/** Files that are kept to be recycled; further ones are removed. */
const sparesMax = 2;
const sequenceDigits = 16;

export function segmentName(sequence: number): string {
  return `${sequence.toString().padStart(sequenceDigits, "0")}.seg`;
}

/** The sequence of the segment `name`; undefined for other files. */
export function sequenceOf(name: string): number | undefined {
  const match = /^(\d{16})\.seg$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}

export class SegmentFiles {
  readonly #options: SegmentOptions;
  /** Paths of files to recycle, all of the usual size. */
  readonly #spares: string[] = [];
  #spareNumber = 0;
  #next: { readonly sequence: number; readonly segment: Promise<Segment> } | undefined;

  constructor(options: SegmentOptions) {
    this.#options = options;
  }

  /** Takes over the spare files of an earlier run, and removes unfinished ones. */
  async adopt(names: readonly string[]): Promise<void> {
    const { files, dir, segmentBytes } = this.#options;
    for (const name of names) {
      const path = join(dir, name);
      if (name.endsWith(".new")) await files.remove(path);
      if (!name.endsWith(".spare")) continue;
      this.#spareNumber = Math.max(this.#spareNumber, Number.parseInt(name, 10) || 0);
      const file = await files.open(path);
      await file.close();
      if (file.bytes === segmentBytes && this.#spares.length < sparesMax) this.#spares.push(path);
      else await files.remove(path);
    }
    // The earlier run may have ended before it did this.
    await files.syncDirectory(dir);
  }

  /** Begins to create the segment `sequence` in the background. {@link take} reports a failure. */
  prepare(sequence: number): void {
    if (this.#next?.sequence === sequence) return;
    const segment = this.#make(sequence, this.#options.segmentBytes);
    segment.catch(() => undefined);
    this.#next = { sequence, segment };
  }

  /** Takes over the next segment, which an earlier run prepared. */
  adoptNext(segment: Segment): void {
    this.#next = { sequence: segment.sequence, segment: Promise.resolve(segment) };
  }

  /** The segment `sequence`, of at least `bytesMin`. Its header and its name are durable. */
  async take(sequence: number, bytesMin: number): Promise<Segment> {
    this.prepare(sequence);
    const next = this.#next;
    invariant(next !== undefined, "just prepared");
    const segment = await next.segment;
    this.#next = undefined;
    if (segment.file.bytes >= bytesMin) return segment;
    await this.recycle([segment]);
    return this.#make(sequence, bytesMin);
  }

  /** Closes the files of segments that are no longer needed, and keeps them for reuse or removes them. */
  async recycle(segments: readonly Segment[]): Promise<void> {
    const { files, dir, segmentBytes } = this.#options;
    const renamed: string[] = [];
    for (const { file } of segments) {
      failpoint("segments.before-purge");
      await file.close();
      if (file.bytes === segmentBytes && this.#spares.length + renamed.length < sparesMax) {
        const spare = join(dir, `${++this.#spareNumber}.spare`);
        await files.rename(file.path, spare);
        renamed.push(spare);
      } else {
        await files.remove(file.path);
      }
    }
    failpoint("segments.after-purge");
    await files.syncDirectory(dir);
    this.#spares.push(...renamed);
  }

  async close(): Promise<void> {
    const next = await this.#next?.segment.catch(() => undefined);
    await next?.file.close();
  }

  async #make(sequence: number, bytes: number): Promise<Segment> {
    const { files, dir, clusterId, nodeId, segmentBytes } = this.#options;
    const spare = bytes === segmentBytes ? this.#spares.pop() : undefined;
    const filled = join(dir, `${sequence}.new`);
    if (spare === undefined) await files.create(filled, bytes);
    const file = await files.open(spare ?? filled);
    const page = encodeSegmentHeader({ sequence, bytes, fresh: spare === undefined, clusterId, nodeId });
    await file.write([page], 0);
    await file.close();
    const path = join(dir, segmentName(sequence));
    failpoint("segments.before-rename");
    await files.rename(file.path, path);
    failpoint("segments.after-rename");
    await files.syncDirectory(dir);
    return openSegment(files, path);
  }
}

/** Opens a segment that was just written. */
async function openSegment(files: Files, path: string): Promise<Segment> {
  const file = await files.open(path);
  const page = Buffer.alloc(pageBytes);
  file.read(page, 0);
  const header = decodeSegmentHeader(page);
  invariant(header !== undefined, `${path} was just written`);
  return { sequence: header.sequence, seed: header.seed, fresh: header.fresh, file };
}
