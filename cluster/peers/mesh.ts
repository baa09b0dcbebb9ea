/**
 * The links of this node: two to each other member (one per {@link Lane}) to send frames, and a listener for the links
 * of the others. The members can change at any time. A connected guest also gets links, because it needs responses.
 *
 * Each link has its own connection, bounded queue and timers, so a peer that hangs delays no other. Small frames have a
 * separate lane, so that heartbeats never wait behind entries.
 */
import { oldestVersion } from "../../protocol/frozen/versions.ts";
import type { NodeId, Address } from "../../raft/types.ts";
import { encodeFrame, frameBytesMax, lengthBytes } from "./frame-encoder.ts";
import type { Instances } from "../disk/instances.ts";
import { Acceptor } from "./acceptor.ts";
import { ConnectionRule, type Greeting } from "./connection-rule.ts";
import { createEventLog, type PeerEvent, type PeerLogger } from "./events.ts";
import { callerHeaders, lanes, type Hello, type Lane } from "./handshake.ts";
import { Dialer, splitHostPort } from "./dialer.ts";
import { Link, type LinkTiming } from "./link.ts";
import { pull, PullError } from "./pull.ts";
import type { PeerTls } from "./tls.ts";
import type { ClusterMark, Frame, Peers, PeersHandler, Versions } from "../links.ts";

export interface PeersOptions {
  /** Other nodes connect to its `peer` address. */
  readonly self: Address;
  /** The address to listen at, if it differs from `self.peer`. */
  readonly listen?: string;
  readonly clusterId: string;
  readonly mark: () => ClusterMark;
  readonly versions: () => Versions;
  /** ID of this node's data directory. */
  readonly instance: string;
  /** Number of this start of the node. */
  readonly epoch: number;
  /** The data directories of the members that this node has met. */
  readonly instances: Instances;
  readonly handler: PeersHandler;
  /** Absent: the links are not encrypted. */
  readonly tls?: PeerTls | undefined;
  readonly logger?: PeerLogger;
  readonly onEvent?: (event: PeerEvent) => void;
  readonly timing?: Partial<LinkTiming>;
  readonly queueBytesMax?: Partial<Record<Lane, number>>;
}

export interface OpenPeers extends Peers {
  /** The port at which this node listens. */
  readonly port: number;
  readonly links: readonly { readonly node: NodeId; readonly lane: Lane; readonly up: boolean }[];
  /** Sum over all links. */
  queuedBytes(): number;
}

const defaultTiming: LinkTiming = { pingMs: 500, handshakeMs: 2000, backoffMs: { first: 50, max: 1000 } };
/** The bulk lane has room for everything that Raft keeps in flight to a slow follower, because a full queue restarts the link. */
const defaultQueueBytesMax: Record<Lane, number> = { control: 4 * 1024 * 1024, bulk: 80 * 1024 * 1024 };
/** An accepted link is closed after this many ping intervals without data. Many, so that a busy peer keeps its link. */
const silentPings = 20;

/**
 * Listens at the peer port. {@link Peers.setMembers} says which nodes it connects to.
 * @throws Error when it cannot listen at its address
 */
export async function openPeers(options: PeersOptions): Promise<OpenPeers> {
  const mesh = new Mesh(options);
  await mesh.open();
  return mesh;
}

class Mesh implements OpenPeers {
  readonly #options: PeersOptions;
  readonly #timing: LinkTiming;
  readonly #acceptor: Acceptor;
  readonly #dialer: Dialer;
  readonly #links = new Map<NodeId, Readonly<Record<Lane, Link>> & { readonly peer: string }>();
  readonly #rule: ConnectionRule;
  /** Links that are being closed. */
  readonly #closing = new Set<Promise<void>>();
  readonly #log: ((event: PeerEvent) => void) | undefined;
  #port = 0;
  #closed = false;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#timing = { ...defaultTiming, ...options.timing };
    this.#log = options.logger && createEventLog(options.logger);
    const { clusterId, mark, versions, self, instances } = options;
    this.#rule = new ConnectionRule({ clusterId, mark, versions, self: self.id, instances });
    this.#dialer = new Dialer(options.tls);
    this.#acceptor = this.#createAcceptor();
  }

  get port(): number {
    return this.#port;
  }

  get links(): OpenPeers["links"] {
    return [...this.#links].flatMap(([node, both]) => lanes.map((lane) => ({ node, lane, up: both[lane].up })));
  }

  async open(): Promise<void> {
    const { self, listen } = this.#options;
    this.#port = await this.#acceptor.listen(splitHostPort(listen ?? self.peer));
  }

  setMembers(members: readonly Address[], removed: readonly NodeId[]): void {
    this.#rule.setMembers(
      members.map(({ id }) => id),
      removed,
    );
    for (const id of [...removed, ...this.#rule.unwanted]) {
      this.#acceptor.disconnect(id);
      this.#hangUp(id);
    }
    for (const id of this.#links.keys()) if (!this.#rule.keepsLinksTo(id)) this.#hangUp(id);
    for (const to of members) if (to.id !== this.#options.self.id) this.#dial(to);
  }

  send(to: NodeId, frame: Frame): void {
    const lane = laneOf(frame);
    const link = this.#links.get(to)?.[lane];
    // Encoding takes time, so a frame for a link that is down is not encoded.
    if (link === undefined || !link.up) return;
    const encoded = encodeFrame(frame);
    const sent = encoded.bytes - lengthBytes > frameBytesMax ? "too large" : link.send(encoded, isExpendable(frame));
    if (sent === "overflow" || sent === "too large") this.#emit({ kind: "dropped", node: to, lane, reason: sent });
  }

  isUp(to: NodeId): boolean {
    return this.#links.get(to)?.control.up === true;
  }

  versionOf(id: NodeId): number {
    return this.#rule.versionOf(id);
  }

  pull(from: NodeId, path: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const address = this.#links.get(from)?.peer;
    if (address === undefined) throw new PullError(`${from} has no address`, false);
    return pull({ dialer: this.#dialer, address, path, signal, headers: callerHeaders(this.#greeting(from)) });
  }

  queuedBytes(): number {
    return [...this.#links.values()].reduce((sum, both) => sum + both.control.queuedBytes + both.bulk.queuedBytes, 0);
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const id of [...this.#links.keys()]) this.#hangUp(id);
    await Promise.all([...this.#closing, this.#acceptor.close()]);
  }

  #createAcceptor(): Acceptor {
    const { self, instance, versions, handler, tls } = this.#options;
    return new Acceptor({
      tls,
      self: self.id,
      host: () => ({ instance, version: versions().newest }),
      rule: this.#rule,
      silentMs: silentPings * this.#timing.pingMs,
      onAccepted: (hello) => this.#onAccepted(hello),
      onGone: (from) => {
        this.#rule.disconnected(from);
        if (!this.#rule.keepsLinksTo(from)) this.#hangUp(from);
      },
      onFrame: (from, frame) => handler.onFrame(from, frame),
      onPull: (by, path) => handler.onPull(by, path),
      onRejected: (status, reason) => this.#emit({ kind: "rejected", status, reason }),
      onBadFrame: (node, lane, reason) => this.#emit({ kind: "badFrame", node, lane, reason }),
    });
  }

  /** Opens both links, unless there are links to that address already. */
  #dial(to: Address): void {
    const { peer } = to;
    if (this.#links.get(to.id)?.peer === peer) return;
    this.#hangUp(to.id);
    this.#links.set(to.id, { peer, control: this.#link(to, "control"), bulk: this.#link(to, "bulk") });
  }

  #hangUp(id: NodeId): void {
    const both = this.#links.get(id);
    if (both === undefined) return;
    this.#links.delete(id);
    for (const lane of lanes) {
      const closed = both[lane].close().finally(() => this.#closing.delete(closed));
      this.#closing.add(closed);
    }
  }

  #link(to: Address, lane: Lane): Link {
    const { handler, queueBytesMax } = this.#options;
    const node = to.id;
    return new Link({
      to,
      otherAddress: () => this.#rule.addressOf(node),
      lane,
      dialer: this.#dialer,
      greeting: () => this.#greeting(node),
      timing: this.#timing,
      queueBytesMax: queueBytesMax?.[lane] ?? defaultQueueBytesMax[lane],
      isKnown: (host) => {
        if (host.version < oldestVersion && !this.#closed) handler.onTooOld(node);
        return this.#rule.recognises(node, host);
      },
      onUp: () => {
        this.#emit({ kind: "up", node, lane });
        if (!this.#closed) handler.onLink(node);
      },
      onDown: (reason) => this.#emit({ kind: "down", node, lane, reason }),
      onFailed: (reason) => {
        this.#emit({ kind: "failed", node, lane, reason });
        // The operating system of the other machine sends this error when no process listens at the port.
        if (reason === "ECONNREFUSED" && !this.#closed) handler.onStopped(node);
      },
      onBanned: (ban) => {
        if (!this.#closed) handler.onBanned(node, ban);
      },
    });
  }

  #greeting(to: NodeId): Greeting {
    const { self, clusterId, mark, versions, instance, epoch } = this.#options;
    const { newest: version } = versions();
    return { clusterId, mark: mark(), from: self.id, to, instance, epoch, peer: self.peer, version };
  }

  #onAccepted(hello: Hello): void {
    const { from, lane, peer } = hello;
    this.#rule.connected(hello);
    if (!this.#rule.isMember(from)) this.#dial({ id: from, peer, api: "" });
    for (const one of lanes) this.#links.get(from)?.[one].hurry();
    this.#emit({ kind: "accepted", node: from, lane });
  }

  #emit(event: PeerEvent): void {
    if (this.#closed) return;
    this.#log?.(event);
    this.#options.onEvent?.(event);
  }
}

function laneOf(frame: Frame): Lane {
  if (frame.kind === "forward") return "bulk";
  const carriesEntries =
    frame.kind === "raft" && frame.message.type === "AppendEntries" && frame.message.entries.length > 0;
  return carriesEntries ? "bulk" : "control";
}

/** Whether the sender soon sends a newer frame of the same kind anyway. */
function isExpendable(frame: Frame): boolean {
  if (frame.kind === "status") return true;
  return frame.kind === "raft" && (frame.message.type === "Heartbeat" || frame.message.type === "HeartbeatResponse");
}
