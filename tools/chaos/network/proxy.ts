/**
 * A TCP proxy in front of one port of one node. Its rules can change while it runs.
 *
 * Rules depend on the dialer. On a peer port the proxy reads the dialing node from the request head (`slct-node`), so
 * one address serves all other nodes, and all nodes have the same list of members. On an API port the dialer is always
 * `clients`.
 */
import { createServer, connect, type Server, type Socket } from "node:net";
import { connectionProtocol } from "../../../protocol/http/connection.ts";
import { Pipe, type Impairment, type PipeCounts } from "./pipe.ts";
import type { Random } from "../../random.ts";

/** Faults for the connections of one dialer. */
export interface LinkRule {
  /** Closes open and new connections. */
  readonly refuse?: boolean;
  /** What happens to the bytes from the dialer to the node. */
  readonly forward?: Impairment;
  /** What happens to the bytes from the node to the dialer. */
  readonly backward?: Impairment;
  /** Share of the requests that are sent to the node again, over a new connection. That response is discarded. */
  readonly replay?: number;
}

export interface ProxyCounts extends PipeCounts {
  connections: number;
  refused: number;
  replayed: number;
}

export interface ProxyOptions {
  readonly host: string;
  readonly port: number;
  readonly target: { readonly host: string; readonly port: number };
  /** Undefined: read it from the request head. */
  readonly dialer: string | undefined;
  readonly rule: (dialer: string) => LinkRule;
  readonly random: Random;
}

interface Connection {
  readonly dialer: string;
  readonly near: Socket;
  readonly far: Socket;
  readonly pipes: readonly [Pipe, Pipe];
}

const headBytesMax = 8192;
const replayBytesMax = 256 * 1024;
const replayMs = 1000;
const none: Impairment = {};

export class Proxy {
  readonly counts: ProxyCounts = { bytes: 0, corrupted: 0, truncated: 0, connections: 0, refused: 0, replayed: 0 };
  readonly #options: ProxyOptions;
  readonly #server: Server;
  readonly #connections = new Set<Connection>();
  readonly #unnamed = new Set<Socket>();

  /** @throws Error when it cannot listen at the address */
  static async open(options: ProxyOptions): Promise<Proxy> {
    const proxy = new Proxy(options);
    await new Promise<void>((resolve, reject) => {
      proxy.#server.once("error", reject);
      proxy.#server.listen(options.port, options.host, resolve);
    });
    return proxy;
  }

  private constructor(options: ProxyOptions) {
    this.#options = options;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
      near.on("error", () => near.destroy());
      this.counts.connections++;
      if (options.dialer !== undefined) this.#pass(near, options.dialer, Buffer.alloc(0));
      else this.#readHead(near);
    });
  }

  /** Call it when the rules have changed. */
  update(): void {
    for (const connection of this.#connections) {
      if (this.#options.rule(connection.dialer).refuse === true) destroy(connection);
      else for (const pipe of connection.pipes) pipe.kick();
    }
  }

  async close(): Promise<void> {
    for (const connection of this.#connections) destroy(connection);
    for (const socket of this.#unnamed) socket.destroy();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }

  #readHead(near: Socket): void {
    let head = Buffer.alloc(0);
    this.#unnamed.add(near);
    const onData = (bytes: Buffer) => {
      head = Buffer.concat([head, bytes]);
      const text = head.toString("latin1");
      if (!text.includes("\r\n\r\n") && head.length < headBytesMax) return;
      near.off("data", onData);
      near.pause();
      this.#unnamed.delete(near);
      const name = /^slct-node: *(\S+)/im.exec(text)?.[1] ?? "";
      this.#pass(near, decodeURIComponent(name), head);
    };
    near.on("data", onData);
    near.once("close", () => this.#unnamed.delete(near));
  }

  #pass(near: Socket, dialer: string, head: Buffer): void {
    const { target, rule, random } = this.#options;
    if (rule(dialer).refuse === true) {
      this.counts.refused++;
      return void near.destroy();
    }
    const far = connect({ ...target, allowHalfOpen: true, noDelay: true });
    far.on("error", () => far.destroy());
    const parts = { random, counts: this.counts };
    const forward = new Pipe(near, far, { ...parts, rule: () => rule(dialer).forward ?? none });
    const backward = new Pipe(far, near, { ...parts, rule: () => rule(dialer).backward ?? none });
    const connection: Connection = { dialer, near, far, pipes: [forward, backward] };
    this.#connections.add(connection);
    this.#replaySome(connection, head);
    if (head.length > 0) forward.push(head);
    const gone = () => {
      if (!near.destroyed || !far.destroyed) return;
      for (const pipe of connection.pipes) pipe.close();
      this.#connections.delete(connection);
    };
    near.once("close", gone);
    far.once("close", gone);
  }

  /**
   * Takes all bytes since the node's last response as one request, and sends some of these requests again. If a client
   * has upgraded its connection, the repetition begins with the same upgrade.
   */
  #replaySome({ dialer, near, far }: Connection, head: Buffer): void {
    let sent: Buffer[] = [];
    let bytes = 0;
    let upgrade: Buffer | undefined;
    near.on("data", (chunk: Buffer) => {
      if (near.bytesRead === chunk.length && chunk.includes(connectionProtocol))
        return void (upgrade = Buffer.from(chunk));
      if (this.#options.rule(dialer).replay === undefined || bytes > replayBytesMax) return;
      sent.push(Buffer.from(chunk));
      bytes += chunk.length;
    });
    far.on("data", () => {
      const { replay = 0 } = this.#options.rule(dialer);
      if (bytes > 0 && bytes <= replayBytesMax && this.#options.random.chance(replay))
        this.#replay([head, ...sent], upgrade);
      sent = [];
      bytes = 0;
    });
  }

  #replay(pieces: readonly Buffer[], upgrade: Buffer | undefined): void {
    this.counts.replayed++;
    const again = connect(this.#options.target);
    again.on("error", () => again.destroy());
    again.resume();
    const repeat = () => void again.write(Buffer.concat(pieces));
    if (upgrade) again.once("data", repeat).write(upgrade);
    else repeat();
    setTimeout(() => again.destroy(), replayMs).unref();
  }
}

function destroy({ near, far }: Connection): void {
  near.resetAndDestroy();
  far.resetAndDestroy();
}
