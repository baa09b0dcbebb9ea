/**
 * The upgraded connections of a busy client to one endpoint: docs/decisions/048-upgraded-connections.md. No request waits for
 * one. A request that finds none idle goes by HTTP, so a proxy or a node that refuses the upgrade changes nothing.
 */
import { connectionPath, connectionProtocol, MessageReader } from "../../protocol/connection.js";
import type { RequestHead, ResponseHead } from "../../protocol/connection.js";
import { upgrade, type Socket, type Upgrade } from "./dispatcher.js";
import type { HttpResponse, Sent } from "./exchange.js";

/** A client counts as busy when it sends this many requests in this time. */
const busy = { requests: 32, ms: 2000 } as const;
/** A client has at most this many connections to one endpoint. A request that waits keeps its connection. */
const connectionsMax = 32;
/** Proxies close connections that are idle for a little longer. */
const idleMsMax = 4000;
/** The pause after a refused upgrade. */
const retryMs = 30_000;
/** The most characters of a path, and of a body. For a larger request, the overhead of HTTP hardly matters. */
const pathLengthMax = 2048;
const bodyLengthMax = 64 * 1024;
const fits =
  /^(?:(?:GET|PUT|PATCH) \/state\/(?!resume\b)[^/?]+|POST \/(?:select|state\/[^/?]+\/lock|channel\/[^/?]+\/send))(?:\?|$)/;
/** The head of each request has these headers. All others are sent once, with the upgrade. */
const ownHeaders: ReadonlySet<string> = new Set(["request-id", "if-match", "slct-worker", "content-type"]);
const loneHeaders: ReadonlySet<string> = new Set(["slct-lock", "if-none-match", "slct-min-index", "host"]);
const utf8 = new TextDecoder();

export class Upgrades {
  readonly #endpoint: string;
  /** The connection that was used last is at the end. */
  #idle: Connection[] = [];
  #count = 0;
  #recent = { requests: 0, sinceMs: -Infinity };
  /** No upgrade begins before this time. It is Infinity while an upgrade is under way. */
  #notBeforeMs = -Infinity;

  constructor(endpoint: string) {
    this.#endpoint = endpoint;
  }

  /**
   * Returns undefined if the request has to go by HTTP.
   *
   * @param path with its query
   */
  send(path: string, sent: Sent): Promise<HttpResponse> | undefined {
    const { method, headers, body = "", cutoff } = sent;
    if (typeof body !== "string" || body.length > bodyLengthMax || path.length > pathLengthMax) return undefined;
    const { "request-id": requestId = null, "if-match": tag, "slct-worker": worker = null } = headers;
    if (cutoff.isCut || !fits.test(`${method} ${path}`) || (tag !== undefined && !/^"\d{1,15}"$/.test(tag)))
      return undefined;
    let key = "";
    for (const name in headers) {
      if (loneHeaders.has(name)) return undefined;
      if (!ownHeaders.has(name)) key += `${name}:${headers[name]}\n`;
    }
    const nowMs = Date.now();
    const connection = this.#takeIdle(key, nowMs);
    if (connection === undefined) {
      this.#openIfBusy(key, headers, nowMs);
      return undefined;
    }
    const bytes = Buffer.byteLength(body);
    if (bytes > connection.bodyBytesMax) {
      this.#idle.push(connection);
      return undefined;
    }
    const ifVersion = tag === undefined ? null : Number(tag.slice(1, -1));
    return connection.send([bytes, method, path, requestId, ifVersion, worker], body, cutoff);
  }

  #takeIdle(key: string, nowMs: number): Connection | undefined {
    for (let connection; (connection = this.#idle.pop());) {
      if (connection.key === key && connection.isUsable(nowMs)) return connection;
      connection.close();
    }
    return undefined;
  }

  #openIfBusy(key: string, headers: Sent["headers"], nowMs: number): void {
    if (Math.abs(nowMs - this.#recent.sinceMs) > busy.ms) this.#recent = { requests: 0, sinceMs: nowMs };
    if (++this.#recent.requests < busy.requests || nowMs < this.#notBeforeMs || this.#count >= connectionsMax) return;
    this.#notBeforeMs = Infinity;
    const shared = Object.fromEntries(Object.entries(headers).filter(([name]) => !ownHeaders.has(name)));
    void upgrade(this.#endpoint + connectionPath, connectionProtocol, shared).then((upgraded) => {
      this.#notBeforeMs = upgraded ? -Infinity : Date.now() + retryMs;
      if (upgraded) this.#add(key, upgraded);
    });
  }

  #add(key: string, upgraded: Upgrade): void {
    const connection: Connection = new Connection(key, upgraded, () => this.#idle.push(connection));
    this.#count += 1;
    this.#idle.push(connection);
    upgraded.socket.on("close", () => {
      this.#count -= 1;
      this.#idle = this.#idle.filter((one) => one !== connection);
    });
  }
}

interface Asker {
  readonly resolve: (response: HttpResponse) => void;
  readonly reject: (error: unknown) => void;
  readonly cutoff: Sent["cutoff"];
}

class Connection {
  /** The headers that were sent with the upgrade. */
  readonly key: string;
  readonly bodyBytesMax: number;
  readonly #socket: Socket;
  readonly #idleMsMax: number;
  readonly #onIdle: () => void;
  readonly #reader = new MessageReader(Infinity);
  #asker: Asker | undefined;
  #usedMs = Date.now();

  constructor(key: string, { socket, headers }: Upgrade, onIdle: () => void) {
    this.key = key;
    this.bodyBytesMax = Number(headers.get("slct-body-bytes-max") ?? 0);
    this.#idleMsMax = Math.min(idleMsMax, Number(headers.get("slct-keep-alive-ms") ?? 0) / 2);
    this.#socket = socket;
    this.#onIdle = onIdle;
    socket.on("data", (chunk) => this.#receive(chunk as Uint8Array));
    socket.on("error", (cause) => this.#fail(cause));
    for (const event of ["end", "close"]) socket.on(event, () => this.#fail(new Error("other side closed")));
    // An idle connection must not keep the program alive.
    socket.unref();
  }

  isUsable(nowMs: number): boolean {
    return !this.#socket.destroyed && Math.abs(nowMs - this.#usedMs) < this.#idleMsMax;
  }

  /** Rejects if no whole response comes. */
  send(head: RequestHead, body: string, cutoff: Sent["cutoff"]): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      this.#asker = { resolve, reject, cutoff };
      cutoff.onCut = () => {
        this.#takeAsker()?.reject(cutoff.reason);
        this.close();
      };
      this.#socket.ref();
      this.#socket.write(`${JSON.stringify(head)}\n${body}`);
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive(chunk: Uint8Array): void {
    try {
      if (this.#asker === undefined) throw new Error("a response has come without a request");
      const message = this.#reader.read(chunk);
      if (message === undefined) return;
      const [, status, headers] = message.head as ResponseHead;
      const isLast = headers["connection"] === "close";
      const response = { status, headers: { get: (name: string) => headers[name] }, text: utf8.decode(message.body) };
      this.#takeAsker()?.resolve(response);
      if (isLast) return this.close();
      this.#usedMs = Date.now();
      this.#socket.unref();
      this.#onIdle();
    } catch (cause) {
      this.#fail(cause);
    }
  }

  #fail(cause: unknown): void {
    this.#takeAsker()?.reject(new TypeError("fetch failed", { cause }));
    this.close();
  }

  #takeAsker(): Asker | undefined {
    const asker = this.#asker;
    this.#asker = undefined;
    if (asker) asker.cutoff.onCut = undefined;
    return asker;
  }
}
