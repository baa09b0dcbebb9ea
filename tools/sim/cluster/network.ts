/**
 * The simulated network: two connections from each node to each other, one per lane, as in cluster/peers/mesh.ts.
 *
 * A connection delivers frames in order. When it breaks, it loses the frames in flight, and its sender is told when it is
 * open again. Raft must tolerate more than that, so Raft messages can also be lost, repeated and reordered.
 */
import { addressOf, clusterId, noMark } from "./address.ts";
import type { Message, NodeId } from "../../../raft/types.ts";
import type { NetworkConfig } from "../config.ts";
import { copyOf, laneOf, newLink, type Host, type Lane, type Link } from "./link.ts";
import type { Loop } from "../loop.ts";
import { drawAt, exponential, mix, streamSeed } from "../../random.ts";
import type { Schedule } from "../faults/schedule.ts";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import { pull } from "./stream.ts";
import type { Frame } from "../../../cluster/links.ts";

const dialMs = { least: 2, mean: 100 };

export class Network {
  readonly #loop: Loop;
  readonly #config: NetworkConfig;
  readonly #schedule: Schedule;
  readonly #hosts: readonly Host[];
  readonly #byId: ReadonlyMap<NodeId, Host>;
  readonly #links: Link[] = [];
  /** The number of cuts in each direction between two nodes. */
  readonly #cuts: number[];
  readonly #seed: number;
  #isCalm = false;
  #pulled = 0;
  readonly #breaksStream: (by: Host) => boolean;
  readonly #refuses: (from: Host) => boolean;
  /** Called for each Raft message that a node sends, whether it arrives or not. */
  readonly #onSent: (from: Host, message: Message) => void;
  readonly #onConnected: (from: Host, to: Host) => void;
  readonly #onDelivered: (from: Host, to: Host, frame: Frame) => void;

  constructor(options: {
    readonly loop: Loop;
    readonly config: NetworkConfig;
    readonly seed: number;
    readonly schedule: Schedule;
    readonly hosts: readonly Host[];
    /** Whether to break a stream that this node pulls now. */
    readonly breaksStream: (by: Host) => boolean;
    /** Whether to refuse a connection of this node, although the other process runs. */
    readonly refuses: (from: Host) => boolean;
    readonly onSent: (from: Host, message: Message) => void;
    readonly onConnected: (from: Host, to: Host) => void;
    readonly onDelivered: (from: Host, to: Host, frame: Frame) => void;
  }) {
    const { hosts } = options;
    this.#loop = options.loop;
    this.#config = options.config;
    this.#schedule = options.schedule;
    this.#seed = streamSeed(options.seed, "network");
    this.#hosts = hosts;
    this.#byId = new Map(hosts.map((context) => [context.id, context]));
    this.#breaksStream = options.breaksStream;
    this.#refuses = options.refuses;
    this.#onSent = options.onSent;
    this.#onConnected = options.onConnected;
    this.#onDelivered = options.onDelivered;
    this.#cuts = hosts.flatMap(() => hosts.map(() => 0));
    for (const from of hosts) {
      for (const to of hosts) {
        for (const lane of ["control", "bulk"] as const) this.#links.push(newLink(this.#links.length, from, to, lane));
      }
    }
  }

  send(from: Host, toId: NodeId, frame: Frame): void {
    if (frame.kind === "raft") this.#onSent(from, frame.message);
    const to = this.#byId.get(toId);
    if (to === undefined || to === from) return;
    const link = this.#link(from, to, laneOf(frame));
    if (!link.up) return;
    const copy = copyOf(frame);
    link.sent += 1;
    const { sent } = link;
    const seed = mix(this.#seed, link.number);
    if (frame.kind === "raft" && !this.#isCalm) {
      const isFull = link.underWay >= this.#config.capacity;
      if (this.#schedule.drops(link.number, sent, () => isFull || drawAt(seed, 4 * sent) < this.#config.loss)) return;
      const again = this.#schedule.replays(link.number, sent, () =>
        drawAt(seed, 4 * sent + 1) < this.#config.replay
          ? exponential(20 * this.#config.latencyMeanMs, drawAt(seed, 4 * sent + 2))
          : undefined,
      );
      if (again !== undefined) this.#carry(link, copy, { delayMs: again, ordered: false });
    }
    const delayMs = this.#latencyMs(drawAt(seed, 4 * sent + 3));
    this.#carry(link, copy, { delayMs, ordered: frame.kind !== "raft" || !this.#config.reorder });
  }

  /** Makes `host` keep connections to `members` and refuse `removed`. */
  setMembers(context: Host, members: readonly NodeId[], removed: readonly NodeId[]): void {
    context.rule?.setMembers(members, removed);
    for (const link of this.#links) {
      if (link.from === context && isWanted(link)) this.#dial(link);
      else if (link.from === context || (link.to === context && removed.includes(link.from.id))) this.#break(link);
    }
  }

  /** The stream at `path` of another node. */
  pull(by: Host, fromId: NodeId, path: string, signal: AbortSignal): AsyncIterable<Uint8Array> {
    const seed = streamSeed(this.#seed, "streams");
    const network = {
      loop: this.#loop,
      latencyMs: () => this.#latencyMs(drawAt(seed, ++this.#pulled)),
      isCut: (a: Host, b: Host) => this.#isBlocked(a, b) || this.#isBlocked(b, a),
      breaks: () => this.#breaksStream(by),
    };
    return pull(network, { by, from: this.#byId.get(fromId) ?? by, path, signal });
  }

  isUp(from: Host, toId: NodeId): boolean {
    const to = this.#byId.get(toId);
    return to !== undefined && this.#link(from, to, "control").up;
  }

  /** Connects `host` and the other nodes in both directions. Call it when its process has started. */
  started(context: Host): void {
    for (const link of this.#links) if (link.from === context || link.to === context) this.#dial(link);
  }

  /** Call it when the process of `host` has ended. `polite`: its last frames arrive, and the others learn of it at once. */
  stopped(context: Host, polite: boolean): void {
    for (const link of this.#links) {
      if (link.from === context) {
        link.up = false;
        if (!polite) link.generation += 1;
        link.to.rule?.disconnected(context.id);
      } else if (link.to === context && link.up) {
        const { generation } = link;
        const noticeMs = polite ? this.#config.latencyMinMs : this.#config.silentMs;
        this.#loop.after(noticeMs, () => link.generation === generation && this.#break(link));
      }
    }
  }

  cut(fromId: NodeId, toId: NodeId): void {
    this.#shift(fromId, toId, 1);
    // Connections of the other direction get no responses, so they are closed as well.
    for (const link of this.#between(fromId, toId)) {
      const { generation } = link;
      this.#loop.after(this.#config.silentMs, () => {
        if (link.generation === generation && link.up && this.#isCut(link)) this.#break(link);
      });
    }
  }

  heal(fromId: NodeId, toId: NodeId): void {
    this.#shift(fromId, toId, -1);
    for (const link of this.#between(fromId, toId)) {
      if (this.#isBlocked(link.from, link.to)) continue;
      // The held frames arrive before those in flight, because a connection keeps the order.
      for (const { frame, generation } of link.held.splice(0)) {
        this.#loop.after(0, () => generation === link.generation && this.#arrive(link, frame));
      }
      this.#dial(link);
    }
  }

  clog(fromId: NodeId, toId: NodeId, untilMs: number): void {
    for (const link of this.#links) {
      if (link.from.id === fromId && link.to.id === toId) link.cloggedUntilMs = Math.max(link.cloggedUntilMs, untilMs);
    }
  }

  /** Stops losing, repeating and delaying messages. */
  calm(): void {
    this.#isCalm = true;
    for (const link of this.#links) link.cloggedUntilMs = 0;
  }

  reset(fromId: NodeId, toId: NodeId): void {
    for (const link of this.#links) if (link.from.id === fromId && link.to.id === toId) this.#break(link);
  }

  #carry(link: Link, frame: Frame, { delayMs, ordered }: { delayMs: number; ordered: boolean }): void {
    const { generation } = link;
    let atMs = Math.max(this.#loop.nowMs + delayMs, link.cloggedUntilMs);
    if (ordered) {
      atMs = Math.max(atMs, link.lastAtMs);
      link.lastAtMs = atMs;
    }
    link.underWay += 1;
    this.#loop.at(atMs, () => {
      link.underWay -= 1;
      if (generation === link.generation) this.#arrive(link, frame);
    });
  }

  #arrive(link: Link, frame: Frame): void {
    const { from, to, toLife } = link;
    if (this.#isBlocked(from, to)) {
      if (frame.kind !== "raft" || this.#config.holdsCut) link.held.push({ frame, generation: link.generation });
      return;
    }
    if (toLife === undefined || to.life !== toLife) return;
    to.enter(toLife, () => {
      this.#onDelivered(from, to, frame);
      to.handler?.onFrame(from.id, frame);
    });
  }

  #dial(link: Link): void {
    if (link.dialing || link.from === link.to || !isWanted(link)) return;
    link.dialing = true;
    link.dials += 1;
    const draw = drawAt(mix(this.#seed, link.number + 1_000), link.dials);
    this.#loop.after(dialMs.least + exponential(dialMs.mean, draw), () => {
      link.dialing = false;
      this.#open(link);
    });
  }

  #open(link: Link): void {
    const { from, to } = link;
    if (from.life === undefined || (link.up && link.toLife === to.life)) return;
    // After a cut the link is tried again when it heals.
    if (this.#isCut(link) || !isWanted(link)) return;
    if (to.life === undefined || this.#refuses(from)) {
      from.enter(from.life, () => from.handler?.onStopped(to.id));
      if (to.life !== undefined) this.#dial(link);
      return;
    }
    const { peer } = addressOf(from.id);
    const greeting = {
      clusterId,
      mark: noMark,
      from: from.id,
      to: to.id,
      instance: from.instance,
      epoch: from.life,
      peer,
      version: newestVersion,
    };
    const refusal = to.rule?.refusalOf(greeting);
    if (refusal === "removed" || refusal === "instance")
      return from.enter(from.life, () => from.handler?.onBanned(to.id, refusal));
    if (refusal !== undefined) return this.#dial(link);
    if (from.rule?.recognises(to.id, { instance: to.instance, version: newestVersion }) !== true) return;
    this.#onConnected(from, to);
    link.up = true;
    link.generation += 1;
    link.toLife = to.life;
    link.held = [];
    to.rule?.connected(greeting);
    for (const back of this.#links) if (back.from === to && back.to === from && !back.up) this.#dial(back);
    from.enter(from.life, () => from.handler?.onLink(to.id));
  }

  #break(link: Link): void {
    if (!link.up) return;
    link.up = false;
    link.generation += 1;
    link.held = [];
    if (link.lane === "control") link.to.rule?.disconnected(link.from.id);
    this.#dial(link);
  }

  #latencyMs(draw: number): number {
    return this.#config.latencyMinMs + exponential(this.#config.latencyMeanMs, draw);
  }

  #shift(fromId: NodeId, toId: NodeId, by: number): void {
    const from = this.#byId.get(fromId);
    const to = this.#byId.get(toId);
    if (from === undefined || to === undefined) return;
    const at = from.number * this.#hosts.length + to.number;
    this.#cuts[at] = (this.#cuts[at] ?? 0) + by;
  }

  #isBlocked(from: Host, to: Host): boolean {
    return this.#cuts[from.number * this.#hosts.length + to.number] !== 0;
  }

  #isCut({ from, to }: Link): boolean {
    return this.#isBlocked(from, to) || this.#isBlocked(to, from);
  }

  #between(a: NodeId, b: NodeId): Link[] {
    return this.#links.filter(({ from, to }) => (from.id === a && to.id === b) || (from.id === b && to.id === a));
  }

  #link(from: Host, to: Host, lane: Lane): Link {
    return this.#links[2 * (from.number * this.#hosts.length + to.number) + (lane === "bulk" ? 1 : 0)] as Link;
  }
}

/** Whether the sender keeps this link: to a member, or to a guest. */
function isWanted({ from, to }: Link): boolean {
  return from.rule?.keepsLinksTo(to.id) === true;
}
