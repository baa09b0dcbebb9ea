/**
 * The messages on the upgraded connection between a client and a node. The reasons are in docs/decisions/048-upgraded-connections.md.
 *
 * A message is a line with a JSON array, its head, and then a body. The head begins with the number of bytes of the
 * body, and with the kind of the message. The names of headers are in lower case.
 */

export const connectionPath = "/connection";
/** The value of the header `Upgrade`. */
export const connectionProtocol = "slct/2";

export interface MessageLimits {
  readonly headBytesMax: number;
  readonly bodyBytesMax: number;
  /** Default: `bodyBytesMax`. */
  readonly partBytesMax?: number;
}

/** A larger request goes by plain HTTP. */
export const requestLimits: MessageLimits = { headBytesMax: 4096, bodyBytesMax: 64 * 1024 };
export const responseLimits: MessageLimits = { headBytesMax: 64 * 1024, bodyBytesMax: 2 ** 30 };
/** The requests of one connection that have no response yet, and the bytes of their bodies. A node refuses more. */
export const openMax = { requests: 8192, bytes: 32 * 1024 * 1024 } as const;
/** The messages of one turn of the event loop share a write. After this many, the other side can begin its work. */
export const messagesPerWrite = 16;

export type HeaderValues = Readonly<Record<string, string>>;

/** A request also has the headers of the upgrade. Its number differs from those of all other open requests. */
export type RequestHead = readonly [
  bodyBytes: number,
  kind: "request",
  number: number,
  method: string,
  url: string,
  headers: HeaderValues,
];

/** Belongs to an open `POST /session`. The node sends lines in it, and the client one list of messages. */
export type PartHead = readonly [bodyBytes: number, kind: "part", number: number];

/** `cancel` does to one request what the end of its connection would do. That request gets no response. */
export type ClientHead =
  | RequestHead
  | PartHead
  | readonly [bodyBytes: 0, kind: "cancel", number: number]
  | readonly [bodyBytes: 0, kind: "ping"];

/** After `close`, a client sends its new requests elsewhere. It ends the connection when the open ones are over. */
export type NodeHead =
  | readonly [bodyBytes: number, kind: "response", number: number, status: number, headers: HeaderValues]
  | PartHead
  | readonly [bodyBytes: 0, kind: "pong" | "close"];

const methodForm = /^[A-Z]+$/;
const urlForm = /^\/[!-~]*$/;
/** A value may have the characters that HTTP allows. */
const headerValueForm = /^[\t -~\x80-\xff]*$/;

// The checks below read a head by index, because destructuring a list makes an iterator for each message.

export function isClientHead(head: readonly unknown[]): head is ClientHead {
  const { 0: bodyBytes, 1: kind, 2: number, 3: method, 4: url, 5: headers } = head;
  if (kind === "part") return isWhole(number);
  if (kind !== "request") return bodyBytes === 0 && (kind === "ping" || (kind === "cancel" && isWhole(number)));
  return isWhole(number) && matches(method, methodForm) && matches(url, urlForm) && areHeaders(headers);
}

export function isNodeHead(head: readonly unknown[]): head is NodeHead {
  const { 0: bodyBytes, 1: kind, 2: number, 3: status, 4: headers } = head;
  if (kind === "part") return isWhole(number);
  if (kind !== "response") return bodyBytes === 0 && (kind === "pong" || kind === "close");
  return isWhole(number) && isWhole(status) && areHeaders(headers);
}

function isWhole(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function matches(value: unknown, pattern: RegExp): boolean {
  return typeof value === "string" && pattern.test(value);
}

function areHeaders(headers: unknown): boolean {
  if (typeof headers !== "object" || headers === null) return false;
  for (const name in headers) {
    const value = (headers as Readonly<Record<string, unknown>>)[name];
    if (typeof value !== "string" || !headerValueForm.test(value)) return false;
  }
  return true;
}

export function headLine(head: ClientHead | NodeHead): string {
  return `${JSON.stringify(head)}\n`;
}

export interface Message<Head> {
  readonly head: Head;
  /** It may share its memory with other messages. */
  readonly body: Uint8Array;
}

const lineEnd = 0x0a;
const utf8 = new TextDecoder();

/** Finds the messages in chunks of any size. It keeps at most one incomplete message. */
export class MessageReader<Head extends ClientHead | NodeHead> {
  readonly #limits: MessageLimits;
  readonly #isHead: (head: readonly unknown[]) => head is Head;
  /** The beginning of the head or the body that is still incomplete. */
  #parts: Uint8Array[] = [];
  #partBytes = 0;
  #head: Head | undefined;

  constructor(limits: MessageLimits, isHead: (head: readonly unknown[]) => head is Head) {
    this.#limits = limits;
    this.#isHead = isHead;
  }

  /** Whether a part of a message has come. */
  get hasBegun(): boolean {
    return this.#head !== undefined || this.#partBytes > 0;
  }

  /**
   * Returns the messages that this chunk completes.
   * @throws Error if the bytes are not messages. The reader is then of no further use
   */
  read(chunk: Uint8Array): Message<Head>[] {
    const messages: Message<Head>[] = [];
    let at = 0;
    for (;;) {
      if (this.#head === undefined) {
        const end = chunk.indexOf(lineEnd, at);
        if (this.#partBytes + (end < 0 ? chunk.length : end) - at > this.#limits.headBytesMax)
          throw new Error("the head of a message is too long");
        if (end < 0) break;
        this.#head = this.#parseHead(this.#complete(chunk.subarray(at, end)));
        at = end + 1;
      }
      const end = at + this.#head[0] - this.#partBytes;
      if (end > chunk.length) break;
      messages.push({ head: this.#head, body: this.#complete(chunk.subarray(at, end)) });
      this.#head = undefined;
      at = end;
    }
    if (at < chunk.length) this.#parts.push(chunk.subarray(at));
    this.#partBytes += chunk.length - at;
    return messages;
  }

  #parseHead(line: Uint8Array): Head {
    const head: unknown = JSON.parse(utf8.decode(line));
    const { bodyBytesMax, partBytesMax = bodyBytesMax } = this.#limits;
    if (!Array.isArray(head) || !isWhole(head[0]) || head[0] > (head[1] === "part" ? partBytesMax : bodyBytesMax))
      throw new Error("the head of a message has no valid length");
    const fields: readonly unknown[] = head;
    if (!this.#isHead(fields)) throw new Error("the head of a message is not valid");
    return fields;
  }

  #complete(last: Uint8Array): Uint8Array {
    if (this.#partBytes === 0) return last;
    const whole = new Uint8Array(this.#partBytes + last.length);
    let at = 0;
    for (const part of [...this.#parts, last]) {
      whole.set(part, at);
      at += part.length;
    }
    this.#parts = [];
    this.#partBytes = 0;
    return whole;
  }
}
