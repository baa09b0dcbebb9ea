/**
 * One run: a cluster with clients and faults, determined by one configuration. At the end a quorum of the nodes runs
 * without faults, and the cluster must recover.
 */
import { newestVersion } from "../../protocol/frozen/versions.ts";
import type { NodeConfig } from "../../cluster/config.ts";
import { addressOf, clusterId, idOf } from "./cluster/address.ts";
import { Buggify } from "./faults/buggify.ts";
import { Clients } from "./clients.ts";
import type { SimConfig } from "./config.ts";
import { describe } from "./describe.ts";
import { Loop, outsideJobs } from "./loop.ts";
import { Nemesis } from "./faults/nemesis.ts";
import { Network } from "./cluster/network.ts";
import { RealDisks, type DiskFigures } from "./cluster/real-records.ts";
import { SimRecords } from "./cluster/sim-records.ts";
import { SimNode } from "./cluster/node.ts";
import { Operator } from "./faults/operator.ts";
import { Oracle } from "./checks/oracle.ts";
import { streamSeed } from "../random.ts";
import { RaftChecks } from "./checks/raft-checks.ts";
import { Recovery } from "./checks/recovery.ts";
import { Reference } from "./checks/reference.ts";
import { Schedule, type Fault } from "./faults/schedule.ts";
import type { RunContext } from "./cluster/run-context.ts";
import { Trace } from "./trace.ts";
import { Verdict } from "./checks/verdict.ts";
import { check, Violation } from "./checks/violation.ts";

export interface RunOptions {
  /** Faults to repeat. By default, faults are drawn from the seed. */
  readonly faults?: readonly Fault[];
  /** How many lines of the trace to keep; 0 by default. */
  readonly traceLines?: number;
}

export interface Result {
  readonly config: SimConfig;
  /** Absent if the run broke no invariant. */
  readonly violation?: { readonly invariant: string; readonly message: string };
  readonly faults: readonly Fault[];
  readonly trace: string;
  readonly lines: readonly string[];
  readonly events: number;
  readonly simulatedMs: number;
  readonly committed: number;
  readonly responded: number;
  readonly unknown: number;
  readonly leaders: number;
  /** Installed snapshots, and committed changes of the members. */
  readonly installed: number;
  readonly changed: number;
  /** Absent if the stores were simulated. */
  readonly disks?: DiskFigures;
}

/** A run with more events than this is stuck in a loop. */
const eventsMax = 2_000_000;

export function simulate(config: SimConfig, options: RunOptions = {}): Promise<Result> {
  return outsideJobs(new Simulation(config, options).run());
}

/** A part of a run. It yields real work that it has to wait for. */
type Steps<T = void> = Generator<Promise<unknown>, T, void>;

class Simulation {
  readonly #config: SimConfig;
  readonly #loop = new Loop();
  /** Undefined if the stores are simulated. */
  readonly #disks: RealDisks | undefined;
  readonly #trace: Trace;
  readonly #verdict = new Verdict();
  readonly #schedule: Schedule;
  readonly #reference: Reference;
  readonly #oracle: Oracle;
  readonly #nodes: readonly SimNode[];
  readonly #network: Network;
  readonly #checks: RaftChecks;
  readonly #clients: Clients;
  readonly #nemesis: Nemesis;
  #installed = 0;

  constructor(config: SimConfig, { faults, traceLines = 0 }: RunOptions) {
    this.#disks = config.store === "real" ? new RealDisks() : undefined;
    const loop = this.#loop;
    const verdict = this.#verdict;
    const trace = new Trace(traceLines);
    const schedule = new Schedule(faults);
    const members = Array.from({ length: config.nodes }, (_, at) => addressOf(idOf(at)));
    const reference = new Reference({ sentOnce: !config.retries, members });
    const oracle = new Oracle(reference);
    const context: RunContext = {
      config,
      loop,
      trace,
      verdict,
      reference,
      buggify: new Buggify(config.seed, config.buggify, schedule),
      recordsOf: (id) => this.#disks?.recordsOf(id) ?? new SimRecords(),
      onInstalled: () => (this.#installed += 1),
      network: () => this.#network,
      checks: () => this.#checks,
    };
    const nodes = Array.from(
      { length: config.nodes + config.spares },
      (_, at) => new SimNode(idOf(at), at, nodeConfigOf(config, at), context),
    );
    this.#config = config;
    this.#trace = trace;
    this.#schedule = schedule;
    this.#reference = reference;
    this.#oracle = oracle;
    this.#nodes = nodes;
    this.#checks = new RaftChecks(nodes, (entry) => {
      trace.note(4, entry.index, entry.term);
      oracle.onCommitted(reference.apply(entry));
    });
    this.#network = new Network({
      loop,
      schedule,
      config: config.network,
      seed: config.seed,
      hosts: nodes,
      breaksStream: ({ number }) => context.buggify.fires("stream", number),
      refuses: ({ number }) => context.buggify.fires("refused", number),
      onSent: (from, message) => this.#checks.sent(from as SimNode, message),
      onConnected: (from, to) => verdict.guard(() => this.#checks.connected(from as SimNode, to as SimNode)),
      onDelivered: (from, to, frame) => {
        if (frame.kind === "raft") this.#checks.delivered(to as SimNode, frame.message);
        trace.note(3, from.number * 8 + to.number, loop.events);
        if (trace.isKept) trace.line(loop.nowMs, `${from.id} → ${to.id} ${describe(frame)}`);
      },
    });
    this.#clients = new Clients({ config, loop, trace, verdict, nodes, reference, oracle });
    const operator = new Operator({ loop, verdict, nodes, seed: streamSeed(config.seed, "operator") });
    this.#nemesis = new Nemesis({ config, loop, trace, network: this.#network, nodes, schedule, operator });
  }

  *run(): Steps<Result> {
    try {
      yield* this.#play();
    } catch (error) {
      this.#verdict.report(error);
    } finally {
      if (this.#disks !== undefined) yield this.#disks.remove();
    }
    return this.#result();
  }

  *#play(): Steps {
    for (const node of this.#nodes) if (node.number < this.#config.nodes) node.start();
    this.#nemesis.start();
    this.#clients.start();
    yield* this.#until(this.#config.safetyMs, () => this.#clients.isDone);
    this.#clients.stop();
    this.#nemesis.stop();
    const { change, requestTimeoutMs } = this.#config;
    // Nodes may still repeat requests for membership changes. Waits for them, because nodes that die next could be needed.
    if (change.everyMs > 0) yield* this.#until(this.#loop.nowMs + 2 * requestTimeoutMs, () => false);
    const recovery = new Recovery({
      config: this.#config,
      loop: this.#loop,
      nodes: this.#nodes,
      network: this.#network,
      reference: this.#reference,
      oracle: this.#oracle,
      verdict: this.#verdict,
    });
    if (!recovery.isHopeless) {
      recovery.start();
      yield* this.#until(this.#loop.nowMs + recovery.limitMs, () => recovery.isDone());
      recovery.finish();
      yield* this.#until(this.#loop.nowMs + recovery.limitMs, () => recovery.isCompared);
      check(recovery.isCompared, "recovery", "a node does not show its records");
    }
  }

  *#until(endMs: number, isDone: () => boolean): Steps {
    const loop = this.#loop;
    let looks = 0;
    for (;;) {
      while (loop.work !== undefined) yield loop.work;
      if (this.#verdict.violation !== undefined || !loop.step(endMs)) return;
      if (++looks % 16 === 0 && isDone()) return;
      if (loop.events > eventsMax) throw new Violation("bounded work", `${loop.events} events`);
    }
  }

  #result(): Result {
    const { violation } = this.#verdict;
    return {
      config: this.#config,
      ...(violation && { violation: { invariant: violation.invariant, message: violation.message } }),
      faults: this.#schedule.realised,
      trace: this.#trace.hash,
      lines: this.#trace.lines,
      events: this.#loop.events,
      simulatedMs: this.#loop.nowMs,
      committed: this.#checks.committed.length - 1,
      responded: this.#oracle.responded,
      unknown: this.#oracle.unknown,
      leaders: this.#checks.leaders,
      installed: this.#installed,
      changed: this.#reference.changed,
      ...(this.#disks && { disks: this.#disks.figures }),
    };
  }
}

function nodeConfigOf(config: SimConfig, at: number): NodeConfig {
  const join = at >= config.nodes;
  const members = join
    ? [addressOf(idOf(at))]
    : Array.from({ length: config.nodes }, (_, number) => addressOf(idOf(number)));
  const { tickMs, electionTicks, heartbeatTicks, proposalsMax, waitsMax } = config;
  return {
    id: idOf(at),
    clusterId,
    dataDir: "",
    members,
    tickMs,
    electionTicks,
    heartbeatTicks,
    requestTimeoutMs: config.requestTimeoutMs,
    leaderGraceMs: config.leaderGraceMs,
    proposalsMax,
    proposalBytesMax: 1 << 26,
    waitsMax,
    settings: config.settings,
    eventsMax: 100,
    clusterVersionMax: newestVersion,
    join,
    logTailBytes: config.logTailBytes,
    logSegmentBytes: 1 << 20,
    overlayBytesMax: 1 << 20,
    diskFreeMin: 0,
    callback: {
      slots: 0,
      timeoutMs: 1_000,
      responseBytesMax: 1_000,
      allow: [],
      secrets: [],
      backoffMs: { first: 10, max: 100, factor: 2, jitter: 0 },
    },
  };
}
