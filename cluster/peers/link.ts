/**
 * The dialing end of one link: it keeps one lane to one node open.
 *
 * A link sends frames, and receives only one byte for each ping. With the pings it notices within seconds that the
 * other node has lost power or network, which TCP would report after minutes. Frames are dropped while the link is
 * down. If a frame does not fit into the queue, the link restarts, because a new link tells the sender that frames may
 * be lost.
 */
import { request } from "node:http";
import type { Socket } from "node:net";
import type { EncodedFrame } from "./frame-encoder.ts";
import type { Ban } from "../links.ts";
import type { Greeting } from "./connection-rule.ts";
import { banOf, helloHeaders, peerPath, reasonOf, welcomedBy, type Host, type Lane } from "./handshake.ts";
import type { Dialer } from "./dialer.ts";
import { failureOf } from "./tls.ts";
import type { Address } from "../../raft/types.ts";

export interface LinkTiming {
  /** Time between two pings. */
  readonly pingMs: number;
  /** An attempt fails if the other side has not accepted after this time. */
  readonly handshakeMs: number;
  /** Waiting time between attempts: exponential with jitter, from `first` to `max`. */
  readonly backoffMs: { readonly first: number; readonly max: number };
}

export interface LinkOptions {
  readonly to: Address;
  /**
   * The address that the other node sent in its greeting, if it has connected. Every second attempt uses it instead of
   * the address in `to`.
   */
  readonly otherAddress: () => string | undefined;
  readonly lane: Lane;
  readonly dialer: Dialer;
  /** Called for each attempt, because this node may learn more about its cluster between two attempts. */
  readonly greeting: () => Greeting;
  readonly timing: LinkTiming;
  /** The most bytes that wait to be written. One frame is always accepted. */
  readonly queueBytesMax: number;
  /** Whether the node that responded is the wanted one. */
  readonly isKnown: (host: Host) => boolean;
  readonly onUp: () => void;
  /** The open link has closed. */
  readonly onDown: (reason: string) => void;
  /** An attempt to open the link has failed. */
  readonly onFailed: (reason: string) => void;
  /** The other node refuses this one, and another attempt will not help. */
  readonly onBanned: (ban: Ban) => void;
}

export type Sent = "sent" | "down" | "overflow";

/**
 * The link closes after this many pings without a response. The second limit applies while data wait to be written,
 * because the ping waits behind them.
 */
const silentPingsMax = 6;
const busyPingsMax = 20;
const ping = Buffer.alloc(4);
const keepAliveDelayMs = 1000;
/** {@link Link.close} waits at most this long until queued frames are sent. */
const closeMs = 200;

export class Link {
  readonly #options: LinkOptions;
  #socket: Socket | undefined;
  #retry: NodeJS.Timeout | undefined;
  #failures = 0;
  #corked = false;
  #closed = false;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#dial();
  }

  get lane(): Lane {
    return this.#options.lane;
  }

  get up(): boolean {
    return this.#socket !== undefined && !this.#closed;
  }

  get queuedBytes(): number {
    return this.#socket?.writableLength ?? 0;
  }

  /** @param expendable the link stays open if the frame does not fit into the queue */
  send(frame: EncodedFrame, expendable: boolean): Sent {
    const socket = this.#socket;
    if (socket === undefined || this.#closed) return "down";
    const queued = socket.writableLength;
    if (queued > 0 && queued + frame.bytes > this.#options.queueBytesMax) {
      if (!expendable) this.#drop(socket, "queue is full");
      return "overflow";
    }
    this.#cork(socket);
    for (const piece of frame.pieces) socket.write(piece);
    return "sent";
  }

  /** Tries again at once. Call it when the other node is known to be reachable. */
  hurry(): void {
    if (this.#retry === undefined) return;
    clearTimeout(this.#retry);
    this.#dial();
  }

  /**
   * Resolves when the connection is closed. Queued frames are still sent if the other node reads them at once.
   * An attempt to open the link continues, because its response may be a ban. A node that has lost its data knows the
   * others only while they are connected, and they close their links to it at once.
   */
  async close(): Promise<void> {
    this.#closed = true;
    clearTimeout(this.#retry);
    const socket = this.#socket;
    if (socket === undefined) return;
    await new Promise<void>((resolve) => {
      const patience = setTimeout(() => socket.destroy(), closeMs);
      socket.once("close", () => {
        clearTimeout(patience);
        resolve();
      });
      socket.uncork();
      socket.destroySoon();
    });
  }

  #dial(): void {
    this.#retry = undefined;
    const { to, otherAddress, lane, dialer, greeting, timing, isKnown, onFailed, onBanned } = this.#options;
    let over = false;
    const fail = (reason: string) => {
      if (over) return;
      over = true;
      clearTimeout(patience);
      dialed.destroy();
      if (!this.#closed) onFailed(reason);
      this.#redial();
    };
    const address = this.#failures % 2 === 0 ? to.peer : (otherAddress() ?? to.peer);
    const headers = helloHeaders({ ...greeting(), lane });
    const dialed = request({ ...dialer.to(address), method: "GET", path: peerPath, headers });
    const patience = setTimeout(() => fail("no response"), timing.handshakeMs);
    dialed.on("error", (error) => fail(failureOf(error)));
    dialed.on("close", () => fail("closed"));
    dialed.on("response", (response) => {
      const ban = banOf(response.headers);
      fail(`refused with ${response.statusCode}: ${reasonOf(response.headers)}`);
      if (ban !== undefined) onBanned(ban);
    });
    dialed.on("upgrade", (response, socket) => {
      // From here on, the request no longer handles the errors of its socket.
      socket.on("error", () => socket.destroy());
      const host = welcomedBy(response.headers, to.id);
      if (over || this.#closed || host === undefined || !isKnown(host)) {
        socket.destroy();
        const other = "its data directory is another one, or its version of slct is too old";
        return fail(host === undefined ? "not the node that was dialed" : other);
      }
      over = true;
      clearTimeout(patience);
      this.#open(socket);
    });
    dialed.end();
  }

  #redial(): void {
    if (this.#closed) return;
    const { first, max } = this.#options.timing.backoffMs;
    const delayMs = Math.min(max, first * 2 ** Math.min(this.#failures, 20)) * (0.5 + Math.random() / 2);
    this.#failures++;
    this.#retry = setTimeout(() => this.#dial(), delayMs);
  }

  #open(socket: Socket): void {
    let silentPings = 0;
    const pinging = setInterval(() => {
      if (silentPings >= (socket.writableLength > 0 ? busyPingsMax : silentPingsMax))
        return this.#drop(socket, "silent");
      silentPings++;
      socket.write(ping);
    }, this.#options.timing.pingMs);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, keepAliveDelayMs);
    socket.setTimeout(0);
    socket.on("data", () => {
      silentPings = 0;
      this.#failures = 0;
    });
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      clearInterval(pinging);
      this.#drop(socket, "closed by the peer");
    });
    this.#socket = socket;
    this.#corked = false;
    // The other node responds to the first ping at once. With that response, the link counts as good.
    socket.write(ping);
    this.#options.onUp();
  }

  #drop(socket: Socket, reason: string): void {
    if (this.#socket !== socket) return;
    this.#socket = undefined;
    socket.destroy();
    if (this.#closed) return;
    this.#options.onDown(reason);
    this.#redial();
  }

  /** Sends all frames of one turn of the event loop in one gathered write. */
  #cork(socket: Socket): void {
    if (this.#corked) return;
    this.#corked = true;
    socket.cork();
    process.nextTick(() => {
      if (this.#socket === socket) this.#corked = false;
      socket.uncork();
    });
  }
}
