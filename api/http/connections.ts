/**
 * Limits the connections of the server. On a connection beyond the limit, probes are served as always, and all other
 * requests get 503 `overloaded`. A monitor that is cut off would take a busy node for a dead one, and have it
 * restarted. Worker heartbeats count as probes, or the node would take a worker for dead.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { SlctError } from "../../protocol/errors.ts";
import type { Upgraded } from "./upgraded.ts";

export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** An idle connection is closed after this time. */
  readonly keepAliveMs: number;
  /**
   * The connections beyond `connectionsMax`, which may make one request each. Further connections are closed at once.
   */
  readonly spareConnectionsMax: number;
}

const probes: ReadonlySet<string> = new Set(["/healthz", "/readyz", "/metrics", "/pulse"]);

/** The server closes idle connections to make room at most this often. */
const sweepMs = 1000;

export class Connections {
  readonly #server: Server;
  readonly #limits: ConnectionLimits;
  #sweptMs = -Infinity;
  /** The open connections, without the spare ones. */
  #count = 0;
  /** With HTTPS, the number of all connections, including those whose handshake is not complete. */
  #belowTls = 0;
  readonly #spare = new Set<Socket>();
  /** The bytes that a connection had read when it became idle. It is idle until it reads more. */
  readonly #idleAt = new Map<Socket, number>();
  /** The last response of each connection. A client may send a request before it has the previous response. */
  readonly #last = new WeakMap<Socket, ServerResponse>();
  /** The upgraded connections, which Node.js no longer closes by itself. */
  readonly #upgraded = new Set<Upgraded>();

  constructor(server: Server, limits: ConnectionLimits) {
    this.#server = server;
    this.#limits = limits;
    // Node.js would also close a connection that it has just accepted, and so lose the request that is on its way.
    server.closeIdleConnections = () => {
      for (const [socket, bytes] of this.#idleAt) if (socket.bytesRead === bytes) socket.destroy();
      for (const one of this.#upgraded) if (one.isIdle) one.close();
    };
    const closeAll = server.closeAllConnections.bind(server);
    server.closeAllConnections = () => {
      for (const one of this.#upgraded) one.close();
      closeAll();
    };
    const isSecure = "setSecureContext" in server;
    // With HTTPS, requests have the encrypted socket, and not the one of the event `connection`.
    server.on(isSecure ? "secureConnection" : "connection", (socket: Socket) => this.#open(socket));
    if (isSecure) server.on("connection", (socket: Socket) => this.#openBelowTls(socket));
  }

  /**
   * Whether the connection may stay open after this request.
   * @throws SlctError `overloaded`
   */
  admit({ socket, url }: IncomingMessage): boolean {
    if (!this.#spare.has(socket)) return true;
    if (this.#count < this.#limits.connectionsMax) {
      this.#spare.delete(socket);
      this.#count++;
      return true;
    }
    if (probes.has(url?.split("?", 1)[0] ?? "")) return false;
    throw new SlctError(
      "overloaded",
      `This node has ${this.#limits.connectionsMax} open connections, and takes no more.`,
    );
  }

  /** Counts the connection as busy until it has sent this response. */
  serve({ socket }: IncomingMessage, res: ServerResponse): void {
    this.#idleAt.delete(socket);
    this.#last.set(socket, res);
    res.on("finish", () => {
      if (this.#last.get(socket) === res && !socket.destroyed) this.#idleAt.set(socket, socket.bytesRead);
    });
  }

  /**
   * Handles a connection on which Node.js has waited too long for a request. If nothing came at all, the client has
   * opened the connection ahead of need. It then counts as idle, and stays as long as other idle connections.
   * @returns false if the connection does not stay
   */
  keepUnused(socket: Socket): boolean {
    if (socket.bytesRead > 0 || this.#spare.has(socket)) return false;
    this.#idleAt.set(socket, 0);
    const timer = setTimeout(() => socket.bytesRead === 0 && socket.destroy(), this.#limits.keepAliveMs);
    socket.once("close", () => clearTimeout(timer));
    return true;
  }

  addUpgraded(socket: Socket, upgraded: Upgraded): void {
    this.#upgraded.add(upgraded);
    socket.once("close", () => this.#upgraded.delete(upgraded));
  }

  /** Clients keep connections for requests that may never come. When there are many, others need the room. */
  #closeIdle(): void {
    if (performance.now() - this.#sweptMs < sweepMs) return;
    this.#sweptMs = performance.now();
    this.#server.closeIdleConnections();
  }

  #openBelowTls(socket: Socket): void {
    const { connectionsMax, spareConnectionsMax } = this.#limits;
    if (this.#belowTls >= connectionsMax) this.#closeIdle();
    if (this.#belowTls >= connectionsMax + spareConnectionsMax) return void socket.destroy();
    this.#belowTls++;
    socket.once("close", () => this.#belowTls--);
  }

  #open(socket: Socket): void {
    const { connectionsMax, spareConnectionsMax } = this.#limits;
    if (this.#count >= connectionsMax) this.#closeIdle();
    if (this.#count < connectionsMax) this.#count++;
    else if (this.#spare.size < spareConnectionsMax) this.#spare.add(socket);
    else return void socket.destroy();
    socket.once("close", () => {
      this.#idleAt.delete(socket);
      if (!this.#spare.delete(socket)) this.#count--;
    });
  }
}
