/**
 * The accepting end of the peer links: an HTTP server that serves upgrades to links and streams of snapshots, nothing else.
 *
 * The greeting is checked before anything else is read (handshake.ts). A frame that is damaged, or that its sender may
 * not send, closes the link. A node has one link per lane: a new one replaces the old.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { NodeId } from "../../raft/types.ts";
import { listeningHost } from "./dialer.ts";
import { decodeFrame } from "./frame-decoder.ts";
import { FrameParser } from "./frame-parser.ts";
import { FrameError } from "./msgpack-reader.ts";
import type { ConnectionRule, Greeting } from "./connection-rule.ts";
import {
  admitCaller,
  admitLink,
  refusalHeaders,
  welcome,
  type Admission,
  type HandshakeResponse,
  type Hello,
  type Host,
  type Lane,
} from "./handshake.ts";
import { serve } from "./pull.ts";
import { guard, type PeerTls } from "./tls.ts";
import type { Ban, Frame } from "../links.ts";
import { snapshotPath } from "../links.ts";

export interface AcceptorOptions {
  /** This node. */
  readonly self: NodeId;
  readonly host: () => Host;
  readonly rule: ConnectionRule;
  readonly tls: PeerTls | undefined;
  /** A peer that sends nothing for this long, not even pings, counts as gone. */
  readonly silentMs: number;
  readonly onAccepted: (hello: Hello) => void;
  /** The last link from node `from` has closed. */
  readonly onGone: (from: NodeId) => void;
  readonly onFrame: (from: NodeId, frame: Frame) => void;
  /** The stream that a node asks for; undefined if there is none. */
  readonly onPull: (by: NodeId, path: string) => AsyncIterable<Uint8Array> | undefined;
  readonly onRejected: (status: number, reason: string) => void;
  readonly onBadFrame: (from: NodeId, lane: Lane, reason: string) => void;
}

const headersTimeoutMs = 5000;
const checkMs = 1000;
const headerBytesMax = 8192;
const connectionsMax = 256;
const clientErrors: Readonly<Record<string, readonly [status: number, reason: string]>> = {
  ERR_HTTP_REQUEST_TIMEOUT: [408, "too slow"],
  HPE_HEADER_OVERFLOW: [431, "too many headers"],
};
const pong = Buffer.alloc(1);
const notGet: Admission<Greeting> = { ok: false, status: 405, reason: "streams are asked for with GET" };
const noStream = { status: 404, reason: "there is no such stream" } as const;
const noKey = { status: 403, reason: "this node has encrypted links only" } as const;
const noUpgrade = { status: 426, reason: "no upgrade" } as const;

interface Accepted extends Hello {
  readonly socket: Socket;
}

export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #server: Server;
  /** The accepted links, by lane and node. */
  readonly #accepted = new Map<string, Accepted>();
  readonly #sockets = new Set<Socket>();
  #closed = false;

  constructor(options: AcceptorOptions) {
    this.#options = options;
    this.#server = createServer({
      headersTimeout: headersTimeoutMs,
      requestTimeout: headersTimeoutMs,
      connectionsCheckingInterval: checkMs,
      maxHeaderSize: headerBytesMax,
      keepAliveTimeout: checkMs,
      noDelay: true,
    });
    this.#server.maxConnections = connectionsMax;
    this.#server.on("request", (request, response) => {
      if (request.url?.startsWith(`${snapshotPath}?`) === true) return this.#onPull(request, response);
      const admission = admitLink(request, options.rule);
      // The right headers alone do not open a link: the request has to be an upgrade.
      this.#refuse(response, admission.ok ? noUpgrade : admission);
    });
    this.#server.on("upgrade", (request, stream, head) => this.#onUpgrade(request, stream, head));
    this.#server.on("connect", (_request, stream) => this.#reject(stream, 405, "GET opens a peer link"));
    this.#server.on("checkExpectation", (_request, response) => {
      response.writeHead(417, { connection: "close", "content-length": 0 }).end();
      this.#options.onRejected(417, "a peer link opens without a body");
    });
    this.#server.on("clientError", (error: NodeJS.ErrnoException, stream) => {
      const [status, reason] = clientErrors[error.code ?? ""] ?? [400, "not HTTP"];
      this.#reject(stream, status, reason);
    });
    if (options.tls !== undefined) this.#guard(options.tls);
    this.#server.on("connection", (socket) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
  }

  /** Resolves with the port; `port: 0` takes a free one. @throws Error when it cannot listen at this address */
  listen(address: { readonly host: string; readonly port: number }): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen(address.port, listeningHost(address.host), () => {
        this.#server.off("error", reject);
        const bound = this.#server.address();
        resolve(typeof bound === "object" && bound !== null ? bound.port : address.port);
      });
    });
  }

  async close(): Promise<void> {
    this.#closed = true;
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
      for (const socket of this.#sockets) socket.destroy();
    });
  }

  /** Closes the links from a node. The rule decides whether it may connect again. */
  disconnect(from: NodeId): void {
    for (const link of this.#accepted.values()) if (link.from === from) link.socket.destroy();
  }

  #guard(tls: PeerTls): void {
    guard(this.#server, {
      ...tls,
      patienceMs: headersTimeoutMs,
      onPlain: (socket) => this.#reject(socket, noKey.status, noKey.reason),
      onFailed: (reason) => this.#options.onRejected(noKey.status, reason),
    });
  }

  #onUpgrade(request: IncomingMessage, stream: Duplex, head: Buffer): void {
    const admission = admitLink(request, this.#options.rule);
    if (this.#closed) return void stream.destroy();
    if (!admission.ok) return this.#reject(stream, admission.status, admission.reason, admission.ban);
    this.#open({ ...admission.greeting, socket: stream as Socket }, head);
  }

  #onPull(request: IncomingMessage, response: ServerResponse): void {
    const admission = request.method === "GET" ? admitCaller(request, this.#options.rule) : notGet;
    const source = admission.ok ? this.#options.onPull(admission.greeting.from, request.url ?? "") : undefined;
    if (source !== undefined) return void serve(response, source);
    this.#refuse(response, admission.ok ? noStream : admission);
  }

  #refuse(response: ServerResponse, refusal: HandshakeResponse): void {
    const { status, reason } = refusal;
    response.writeHead(status, { connection: "close", "content-length": 0, ...refusalHeaders(refusal) }).end();
    this.#options.onRejected(status, reason);
  }

  #reject(stream: Duplex, status: number, reason: string, ban?: Ban): void {
    this.#options.onRejected(status, reason);
    stream.on("error", () => stream.destroy());
    if (!stream.writable) return void stream.destroy();
    const hint = Object.entries(refusalHeaders({ status, reason, ...(ban && { ban }) })).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    stream.end(`HTTP/1.1 ${status} Refused\r\nConnection: close\r\nContent-Length: 0\r\n${hint.join("")}\r\n`);
    // This closes the connection after the response. The rest of the request is not read.
    (stream as Socket).destroySoon();
  }

  #open(link: Accepted, head: Buffer): void {
    const { silentMs, self, host, onAccepted } = this.#options;
    const { from, lane, socket } = link;
    const key = `${lane} ${from}`;
    this.#accepted.get(key)?.socket.destroy();
    this.#accepted.set(key, link);
    const parser = new FrameParser();
    socket.setNoDelay(true);
    socket.setKeepAlive(true, checkMs);
    socket.setTimeout(silentMs, () => socket.destroy());
    socket.on("error", () => socket.destroy());
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      if (this.#accepted.get(key) === link) this.#accepted.delete(key);
      this.#leave(from);
    });
    socket.write(welcome(self, host()));
    onAccepted(link);
    socket.on("data", (chunk: Buffer) => this.#onData(link, parser, chunk));
    if (head.length > 0) this.#onData(link, parser, head);
  }

  #leave(from: NodeId): void {
    if (this.#closed || [...this.#accepted.values()].some((link) => link.from === from)) return;
    this.#options.onGone(from);
  }

  #onData(link: Accepted, parser: FrameParser, chunk: Buffer): void {
    const { from, socket } = link;
    parser.push(chunk);
    // The handler may close the link or the whole server: then the rest of the chunk is ignored.
    while (!socket.destroyed) {
      const frame = this.#next(link, parser);
      if (frame === undefined) return;
      if (frame !== "ping") this.#options.onFrame(from, frame);
      else if (socket.writableLength === 0) socket.write(pong);
    }
  }

  #next(link: Accepted, parser: FrameParser): Frame | "ping" | undefined {
    try {
      const bytes = parser.next();
      if (bytes === undefined || bytes === "ping") return bytes;
      const frame = decodeFrame(bytes);
      this.#checkSender(link.from, frame);
      return frame;
    } catch (error) {
      if (!(error instanceof FrameError)) throw error;
      link.socket.destroy();
      this.#options.onBadFrame(link.from, link.lane, error.message);
      return undefined;
    }
  }

  /** A node may only send frames of its own, and to this node. */
  #checkSender(from: NodeId, frame: Frame): void {
    const { self, rule } = this.#options;
    switch (frame.kind) {
      case "raft":
        if (frame.message.from !== from || frame.message.to !== self) throw new FrameError("message of another link");
        return;
      case "forward":
        if (frame.origin !== from) throw new FrameError("forward of another origin");
        if (frame.epoch !== rule.epochOf(from)) throw new FrameError("forward of another start");
        return;
      case "status":
        if (frame.status.id !== from) throw new FrameError("status of another node");
        return;
      case "refused":
      case "snapshot":
      case "pulses":
      case "ask":
      case "told":
        return;
    }
  }
}
