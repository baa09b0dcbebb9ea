/**
 * Cuts the byte stream of a link into frames and verifies their checksums. Each byte is copied at most once.
 *
 * A frame that carries data gets a buffer of its own, because its entries are kept. Any other frame is a part of the
 * chunk that it arrived in, and must not be kept.
 */
import { crc32 } from "node:zlib";
import { checksumBytes, frameBytesMax, lengthBytes } from "./frame-encoder.ts";
import { FrameError } from "./msgpack-reader.ts";

const headerLengthBytes = 4;
/** The bytes of an empty frame, without its length field. */
const emptyBytes = checksumBytes + headerLengthBytes;

const nothing: Buffer = Buffer.alloc(0);

export class FrameParser {
  #chunk = nothing;
  #at = 0;
  /** The length field of the next frame, while its bytes are spread over chunks. */
  readonly #length = Buffer.alloc(lengthBytes);
  #lengthFilled = 0;
  /** The next frame, while its bytes are spread over chunks. */
  #frame: Buffer | undefined;
  #frameFilled = 0;

  /** Before the next chunk, call {@link next} until it returns undefined. */
  push(chunk: Buffer): void {
    this.#chunk = chunk;
    this.#at = 0;
  }

  /**
   * The next whole frame without its length and checksum, `"ping"`, or undefined when the chunk is used up.
   *
   * @throws FrameError when the length is impossible or the checksum wrong
   */
  next(): Buffer | "ping" | undefined {
    const frame = this.#next();
    if (frame === undefined) this.#chunk = nothing;
    return frame === undefined || frame === "ping" ? frame : checked(frame);
  }

  #next(): Buffer | "ping" | undefined {
    if (this.#frame === undefined) {
      const length = this.#readLength();
      if (length === undefined) return undefined;
      if (length === 0) return "ping";
      if (length <= emptyBytes || length > frameBytesMax) throw new FrameError(`frame of ${length} bytes`);
      if (this.#chunk.length - this.#at >= length) return this.#whole(length);
      this.#frame = Buffer.allocUnsafeSlow(length);
      this.#frameFilled = 0;
    }
    const frame = this.#frame;
    const copied = this.#chunk.copy(frame, this.#frameFilled, this.#at);
    this.#at += copied;
    this.#frameFilled += copied;
    if (this.#frameFilled < frame.length) return undefined;
    this.#frame = undefined;
    return frame;
  }

  #readLength(): number | undefined {
    if (this.#lengthFilled === 0 && this.#chunk.length - this.#at >= lengthBytes) {
      const length = this.#chunk.readUInt32BE(this.#at);
      this.#at += lengthBytes;
      return length;
    }
    const copied = this.#chunk.copy(this.#length, this.#lengthFilled, this.#at);
    this.#at += copied;
    this.#lengthFilled += copied;
    if (this.#lengthFilled < lengthBytes) return undefined;
    this.#lengthFilled = 0;
    return this.#length.readUInt32BE(0);
  }

  #whole(length: number): Buffer {
    const bytes = this.#chunk.subarray(this.#at, this.#at + length);
    this.#at += length;
    const carriesData = bytes.readUInt32BE(checksumBytes) + emptyBytes !== length;
    if (!carriesData) return bytes;
    const own = Buffer.allocUnsafeSlow(length);
    bytes.copy(own);
    return own;
  }
}

function checked(frame: Buffer): Buffer {
  const content = frame.subarray(checksumBytes);
  if (crc32(content) !== frame.readUInt32BE(0)) throw new FrameError("the checksum is wrong");
  return content;
}
