/**
 * The messages on an upgraded connection: docs/decisions/048-upgraded-connections.md. Each is a line with a JSON array, its head,
 * and then a body. The head begins with the number of bytes of the body. Requests and responses take turns.
 */

export const connectionPath = "/connection";
/** The value of the header `Upgrade`. */
export const connectionProtocol = "slct/1";
/** The most bytes of a head. */
export const headBytesMax = 64 * 1024;

export type RequestHead = readonly [
  bodyBytes: number,
  method: string,
  path: string,
  requestId: string | null,
  ifVersion: number | null,
  worker: string | null,
];

/** The names of the headers are in lower case. */
export type ResponseHead = readonly [bodyBytes: number, status: number, headers: Readonly<Record<string, string>>];

export interface Message {
  readonly head: readonly unknown[];
  readonly body: Uint8Array;
}

const lineEnd = 0x0a;
const utf8 = new TextDecoder();

export class MessageReader {
  readonly #bodyBytesMax: number;
  #chunks: Uint8Array[] = [];
  #bytes = 0;
  #head: readonly unknown[] | undefined;

  constructor(bodyBytesMax: number) {
    this.#bodyBytesMax = bodyBytesMax;
  }

  /** Whether a part of a message has come. */
  get hasBegun(): boolean {
    return this.#head !== undefined || this.#bytes > 0;
  }

  /**
   * Returns the message that this chunk completes.
   *
   * @throws Error if the bytes are not one message
   */
  read(chunk: Uint8Array): Message | undefined {
    const rest = this.#head === undefined ? this.#readHead(chunk) : chunk;
    const head = this.#head;
    if (head === undefined) return undefined;
    this.#add(rest);
    const bodyBytes = head[0] as number;
    if (this.#bytes < bodyBytes) return undefined;
    if (this.#bytes > bodyBytes) throw new Error("a message is longer than its head says");
    this.#head = undefined;
    return { head, body: this.#take() };
  }

  /** @returns the bytes after the head */
  #readHead(chunk: Uint8Array): Uint8Array {
    const end = chunk.indexOf(lineEnd);
    this.#add(end < 0 ? chunk : chunk.subarray(0, end));
    if (this.#bytes > headBytesMax) throw new Error("the head of a message is too long");
    if (end < 0) return chunk.subarray(chunk.length);
    const head: unknown = JSON.parse(utf8.decode(this.#take()));
    const bodyBytes: unknown = Array.isArray(head) ? head[0] : undefined;
    if (!Number.isSafeInteger(bodyBytes) || (bodyBytes as number) < 0 || (bodyBytes as number) > this.#bodyBytesMax)
      throw new Error("the head of a message has no valid length");
    this.#head = head as unknown[];
    return chunk.subarray(end + 1);
  }

  #add(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
  }

  #take(): Uint8Array {
    const chunks = this.#chunks;
    const bytes = this.#bytes;
    this.#chunks = [];
    this.#bytes = 0;
    if (chunks.length === 1) return chunks[0] as Uint8Array;
    const whole = new Uint8Array(bytes);
    let at = 0;
    for (const chunk of chunks) {
      whole.set(chunk, at);
      at += chunk.length;
    }
    return whole;
  }
}
