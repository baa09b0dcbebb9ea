/**
 * Causes the faults of a run, either random ones or those of a schedule.
 */
import type { NodeId } from "../../../raft/types.ts";
import { addressOf } from "../cluster/address.ts";
import type { Rate, SimConfig } from "../config.ts";
import { rot, spoil, wipe } from "./damage.ts";
import type { Loop } from "../loop.ts";
import type { Network } from "../cluster/network.ts";
import type { SimNode } from "../cluster/node.ts";
import type { Operator } from "./operator.ts";
import { Random, streamSeed } from "../../random.ts";
import type { Schedule, TimedFault } from "./schedule.ts";
import type { Trace } from "../trace.ts";

export interface NemesisOptions {
  readonly config: SimConfig;
  readonly loop: Loop;
  readonly trace: Trace;
  readonly network: Network;
  readonly nodes: readonly SimNode[];
  readonly schedule: Schedule;
  readonly operator: Operator;
}

const restartsApartMs = 1_000;

export class Nemesis {
  readonly #options: NemesisOptions;
  #stopped = false;
  /** Functions that end the faults in progress. */
  readonly #ends = new Set<() => void>();

  constructor(options: NemesisOptions) {
    this.#options = options;
  }

  /** Begins to cause faults. */
  start(): void {
    const { schedule, loop } = this.#options;
    const given = schedule.timed;
    if (given === undefined) this.#drawAll();
    else for (const fault of given) loop.after(fault.atMs - loop.nowMs, () => this.#carryOut(fault));
  }

  /** Ends all faults: starts stopped nodes and heals links. */
  stop(): void {
    this.#stopped = true;
    this.#options.operator.stop();
    for (const end of [...this.#ends]) end();
    this.#options.network.calm();
    for (const { disk } of this.#options.nodes) {
      disk.failsNext = undefined;
      disk.fullUntilMs = 0;
      disk.stalledUntilMs = 0;
    }
  }

  #drawAll(): void {
    const { config } = this.#options;
    const { disk, crash, pause, clockStep } = config;
    this.#recur("crash", crash, (random, atMs) => ({
      kind: "crash",
      atMs,
      node: this.#pick(random),
      forMs: random.exponential(crash.forMs),
      write: random.chance(0.5) ? "kept" : "lost",
      polite: random.chance(0.5),
    }));
    this.#recur("pause", pause, (random, atMs) => ({
      kind: "pause",
      atMs,
      node: this.#pick(random),
      forMs: random.exponential(pause.forMs),
    }));
    if (config.riseAtMs > 0) this.#restartInTurn(config.riseAtMs);
    this.#drawNetworkFaults();
    this.#recur("step", clockStep, (random, atMs) => ({
      kind: "step",
      atMs,
      node: this.#pick(random),
      byMs: Math.round(random.between(-1, 1) * clockStep.byMs),
    }));
    this.#recur("stall", disk.stall, (random, atMs) => ({
      kind: "stall",
      atMs,
      node: this.#pick(random),
      forMs: random.exponential(disk.stall.forMs),
    }));
    this.#recur("diskError", disk.error, (random, atMs) => ({
      kind: "diskError",
      atMs,
      node: this.#pick(random),
      landed: random.chance(0.5),
      forMs: random.exponential(disk.error.forMs),
    }));
    this.#recur("diskFull", disk.full, (random, atMs) => ({
      kind: "diskFull",
      atMs,
      node: this.#pick(random),
      forMs: random.exponential(disk.full.forMs),
    }));
    this.#recur("change", config.change, (random, atMs) => this.#drawChange(random, atMs));
    this.#recur("transfer", config.transfer, (random, atMs) => {
      if (random.chance(0.5)) this.#deafen(random);
      return { kind: "transfer", atMs, node: this.#any(random) };
    });
    this.#recur("rot", disk.rot, (random, atMs) => ({ kind: "rot", atMs, node: this.#pick(random) }));
    for (const kind of ["spoil", "wipe"] as const) {
      this.#recur(kind, disk[kind], (random, atMs) => ({
        kind,
        atMs,
        node: this.#pick(random),
        forMs: random.exponential(disk[kind].forMs),
      }));
    }
  }

  /** The rolling restart after which the cluster version rises. */
  #restartInTurn(fromMs: number): void {
    const { loop, nodes } = this.#options;
    for (const { id, number } of nodes) {
      const atMs = fromMs + number * restartsApartMs;
      const restart = { kind: "crash", atMs, node: id, forMs: 100, write: "kept", polite: true } as const;
      loop.after(atMs - loop.nowMs, () => this.#carryOut(restart));
    }
  }

  #drawNetworkFaults(): void {
    const { network } = this.#options.config;
    this.#recur("cut", network.partition, (random, atMs) => ({
      kind: "cut",
      atMs,
      links: this.#drawCut(random),
      forMs: random.exponential(network.partition.forMs),
    }));
    this.#recur("clog", network.clog, (random, atMs) => ({
      kind: "clog",
      atMs,
      from: this.#pick(random),
      to: this.#pick(random),
      forMs: random.exponential(network.clog.forMs),
    }));
    this.#recur("reset", network.reset, (random, atMs) => ({
      kind: "reset",
      atMs,
      from: this.#pick(random),
      to: this.#pick(random),
    }));
  }

  /**
   * Soon cuts all messages to the leader. If the transfer of the leadership succeeds, the old leader does not learn who
   * the new one is.
   */
  #deafen(random: Random): void {
    const { config, loop, nodes } = this.#options;
    const forMs = random.exponential(config.electionTicks * config.tickMs);
    loop.after(random.exponential(5 * config.network.latencyMeanMs), () => {
      const leader = nodes.find(({ raft }) => raft?.role === "leader");
      if (leader === undefined) return;
      const others = nodes.filter((one) => one !== leader);
      const links = others.map(({ id }): [NodeId, NodeId] => [id, leader.id]);
      this.#carryOut({ kind: "cut", atMs: loop.nowMs, links, forMs });
    });
  }

  #recur(name: string, { everyMs }: Rate, draw: (random: Random, atMs: number) => TimedFault): void {
    if (everyMs === 0) return;
    const { config, loop } = this.#options;
    const random = new Random(streamSeed(config.seed, name));
    const again = (): void => {
      loop.after(random.exponential(everyMs), () => {
        if (this.#stopped) return;
        this.#carryOut(draw(random, loop.nowMs));
        again();
      });
    };
    again();
  }

  #carryOut(fault: TimedFault): void {
    if (this.#stopped || !this.#perform(fault)) return;
    const { schedule, trace, loop } = this.#options;
    schedule.record(fault);
    if (trace.isKept) trace.line(loop.nowMs, `fault ${JSON.stringify(fault)}`);
  }

  /** @returns false when the fault is not possible now */
  #perform(fault: TimedFault): boolean {
    const { network, loop } = this.#options;
    switch (fault.kind) {
      case "crash":
        return this.#crash(fault);
      case "pause":
        return this.#pause(fault);
      case "cut":
        for (const [from, to] of fault.links) network.cut(from, to);
        this.#later(fault.forMs, () => {
          for (const [from, to] of fault.links) network.heal(from, to);
        });
        return fault.links.length > 0;
      case "clog":
        network.clog(fault.from, fault.to, loop.nowMs + fault.forMs);
        return true;
      case "reset":
        network.reset(fault.from, fault.to);
        return true;
      case "step":
        this.#node(fault.node).clock.step(fault.byMs);
        return true;
      case "stall":
        this.#node(fault.node).disk.stalledUntilMs = loop.nowMs + fault.forMs;
        return true;
      case "diskError":
      case "diskFull":
        return this.#failDisk(fault);
      case "rot":
        return rot(this.#node(fault.node), this.#options.nodes);
      case "spoil":
        if (!spoil(this.#node(fault.node), this.#options.nodes)) return false;
        this.#later(fault.forMs, () => this.#node(fault.node).start());
        return true;
      case "wipe":
        if (!wipe(this.#node(fault.node), this.#options)) return false;
        this.#later(fault.forMs, () => this.#node(fault.node).start());
        return true;
      case "join":
        return this.#join(fault.node);
      case "remove":
      case "transfer":
        this.#options.operator.request({ kind: fault.kind, id: fault.node });
        return true;
    }
  }

  #crash(fault: Extract<TimedFault, { kind: "crash" }>): boolean {
    const node = this.#node(fault.node);
    if (node.life === undefined) return false;
    node.crash(fault);
    this.#later(fault.forMs, () => node.start());
    return true;
  }

  #pause(fault: Extract<TimedFault, { kind: "pause" }>): boolean {
    const node = this.#node(fault.node);
    const { life } = node;
    if (life === undefined || node.isPaused) return false;
    node.pause();
    this.#later(fault.forMs, () => {
      if (node.life === life) node.resume();
    });
    return true;
  }

  #failDisk(fault: Extract<TimedFault, { kind: "diskError" | "diskFull" }>): boolean {
    const node = this.#node(fault.node);
    if (node.life === undefined) return false;
    if (fault.kind === "diskError") node.disk.failsNext = { landed: fault.landed };
    else node.disk.fullUntilMs = this.#options.loop.nowMs + fault.forMs;
    // The process ends at its next write, so it is started again later.
    this.#later(fault.forMs, () => {
      node.disk.failsNext = undefined;
      node.start();
    });
    return true;
  }

  #join(id: NodeId): boolean {
    const node = this.#node(id);
    if (node.disk.isRemoved || node.disk.epoch > 0) return false;
    node.start();
    this.#options.operator.request({ kind: "add", ...addressOf(id) });
    return true;
  }

  /** Adds spare nodes more often than it removes members, because a removed node never returns. */
  #drawChange(random: Random, atMs: number): TimedFault {
    const { nodes, config } = this.#options;
    const spare = nodes.find(({ number, disk }) => number >= config.nodes && disk.epoch === 0);
    const joins = random.chance(0.6);
    const any = this.#any(random);
    return spare !== undefined && joins ? { kind: "join", atMs, node: spare.id } : { kind: "remove", atMs, node: any };
  }

  #later(delayMs: number, end: () => void): void {
    const once = (): void => {
      if (this.#ends.delete(once)) end();
    };
    this.#ends.add(once);
    this.#options.loop.after(delayMs, once);
  }

  #drawCut(random: Random): readonly (readonly [NodeId, NodeId])[] {
    const { nodes, config } = this.#options;
    const { partitionMode, oneWay } = config.network;
    const ids = nodes.map(({ id }) => id);
    const one = this.#pick(random);
    const share = random.next();
    const away = new Set(
      partitionMode === "one" || partitionMode === "bridge"
        ? [one]
        : partitionMode === "size"
          ? ids.slice(0, 1 + Math.floor(share * (ids.length - 1)))
          : ids.filter(() => random.chance(share)),
    );
    const links: [NodeId, NodeId][] = [];
    for (const from of ids) {
      for (const to of ids) {
        if (from === to) continue;
        // With a bridge, one node reaches all others, and the others reach only the bridge and some neighbours.
        const isCut =
          partitionMode === "bridge"
            ? !away.has(from) && !away.has(to) && from < to === share < 0.5
            : away.has(from) !== away.has(to) && (!oneWay || away.has(from) === share < 0.5);
        if (isCut) links.push([from, to]);
      }
    }
    if (partitionMode !== "bridge" || oneWay) return links;
    return [...links, ...links.map(([from, to]): [NodeId, NodeId] => [to, from])];
  }

  /** Picks the leader as often as all other nodes together. */
  #pick(random: Random): NodeId {
    const { nodes } = this.#options;
    const leads = random.chance(0.5);
    const any = random.pick(nodes);
    const leader = leads ? nodes.find(({ raft }) => raft?.role === "leader") : undefined;
    return (leader ?? any).id;
  }

  #any(random: Random): NodeId {
    return random.pick(this.#options.nodes).id;
  }

  #node(id: NodeId): SimNode {
    return this.#options.nodes.find((node) => node.id === id) as SimNode;
  }
}
