/**
 * Writes a read view of the store as an archive, and reads archives. At most one block is in memory at a time.
 *
 * The reader is strict: bytes that {@link writeArchive} would not write are an {@link ArchiveError}.
 */
import {
  ArchiveError,
  archiveMagic,
  blockHeaderBytes,
  checksumOf,
  decodeBlockHeader,
  decodeHeader,
  decodeRecords,
  decodeTrailer,
  encodeBlockHeader,
  encodeHeader,
  encodeRecords,
  encodeTrailer,
  firstChecksum,
  pairBytes,
  type ArchiveHeader,
  type ArchivePart,
} from "./archive-format.ts";
import type { ReadView } from "../storage.ts";
import { StateHash, type StoredPair } from "../store/record.ts";

/** A block of records ends at this number or size, so that encoding one takes less than a millisecond. */
const recordsMax = 250;
const recordsBytes = 512 * 1024;

/**
 * @param after write only the records behind this key, to continue an interrupted transfer; "": all records
 * @throws StorageError when the store turns out to be damaged. The archive then has no trailer
 */
export async function* writeArchive(
  view: ReadView,
  header: Omit<ArchiveHeader, "index" | "term">,
  after = "",
): AsyncGenerator<Buffer> {
  let checksum = firstChecksum;
  const block = (kind: ArchivePart["kind"], body: readonly Buffer[]): Buffer => {
    const encoded = encodeBlockHeader(kind, body, checksum);
    checksum = encoded.checksum;
    return Buffer.concat([encoded.head, ...body]);
  };
  yield archiveMagic;
  yield block("header", [encodeHeader({ ...header, index: view.index, term: view.term })]);
  let records: StoredPair[] = [];
  let bytes = 0;
  for await (const page of view.pages(after)) {
    for (const pair of page) {
      records.push(pair);
      bytes += pairBytes(pair);
      if (records.length < recordsMax && bytes < recordsBytes) continue;
      yield block("records", encodeRecords(records));
      records = [];
      bytes = 0;
    }
  }
  if (records.length > 0) yield block("records", encodeRecords(records));
  yield block("trailer", [encodeTrailer({ records: view.records, hash: view.hash })]);
}

/**
 * @param after the key behind which the records begin; "": the archive is complete, and must agree with its trailer
 * @throws ArchiveError when it is not a valid archive; errors of `source`
 */
export async function* readArchive(source: AsyncIterable<Uint8Array>, after = ""): AsyncGenerator<ArchivePart> {
  const bytes = new ByteReader(source);
  try {
    yield* readParts(bytes, after);
  } finally {
    await bytes.close();
  }
}

async function* readParts(bytes: ByteReader, after: string): AsyncGenerator<ArchivePart> {
  const hash = new StateHash();
  let key = after;
  let checksum = firstChecksum;
  if (!(await bytes.take(archiveMagic.length)).equals(archiveMagic)) throw new ArchiveError("not an archive");
  for (let position = 0; ; position++) {
    const head = await bytes.take(blockHeaderBytes);
    const { kind, bodyBytes, checksum: expected } = decodeBlockHeader(head);
    if ((kind === "header") !== (position === 0)) throw new ArchiveError("the header is not where it belongs");
    const body = await bytes.take(bodyBytes);
    checksum = checksumOf(head, [body], checksum);
    if (checksum !== expected) throw new ArchiveError(`block ${position} is not what was written`);
    if (kind === "header") {
      yield { kind, header: decodeHeader(body) };
    } else if (kind === "records") {
      const records = decodeRecords(body, key);
      for (const [name, stored] of records) hash.add(name, stored.readUInt32LE());
      key = records.at(-1)?.[0] ?? key;
      yield { kind, records };
    } else {
      const trailer = decodeTrailer(body);
      const agrees = trailer.records === hash.records && trailer.hash === hash.digits;
      if (after === "" && !agrees) {
        const found = `${hash.records} records with hash ${hash.digits}`;
        throw new ArchiveError(`it holds ${found} where ${trailer.records} with ${trailer.hash} were to be`);
      }
      await bytes.end();
      yield { kind, trailer };
      return;
    }
  }
}

/** Reads a stream in pieces of any length. Every byte is copied at most twice. */
class ByteReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #pieces: Buffer[] = [];
  #held = 0;

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async take(length: number): Promise<Buffer> {
    while (this.#held < length) if (!(await this.#more())) throw new ArchiveError("the archive was cut off");
    const [first = Buffer.alloc(0), ...others] = this.#pieces;
    const whole = first.length >= length ? first : Buffer.concat(this.#pieces);
    const rest = whole === first ? others : [];
    this.#pieces = whole.length > length ? [whole.subarray(length), ...rest] : rest;
    this.#held -= length;
    return whole.subarray(0, length);
  }

  /** @throws ArchiveError unless the stream ends here */
  async end(): Promise<void> {
    while (this.#held === 0) if (!(await this.#more())) return;
    throw new ArchiveError("there is something behind the trailer");
  }

  async close(): Promise<void> {
    await this.#source.return?.();
  }

  async #more(): Promise<boolean> {
    const next = await this.#source.next();
    if (next.done === true) return false;
    const { value } = next;
    this.#pieces.push(Buffer.from(value.buffer, value.byteOffset, value.byteLength));
    this.#held += value.byteLength;
    return true;
  }
}
