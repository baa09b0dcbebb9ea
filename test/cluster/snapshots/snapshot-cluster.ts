/**
 * Nodes in this process with real storage and short logs, so that a node that is away for a moment needs a snapshot.
 * The links between them are a {@link Network}.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { systemEnvironment, systemTime, type Environment } from "../../../cluster/environment.ts";
import type { NodeConfig } from "../../../cluster/config.ts";
import type { RestartingNode } from "../../../cluster/restarting-node.ts";
import type { Command } from "../../../select/command.ts";
import { openMember, type LocalMember } from "../local-member.ts";
import { Network } from "../network.ts";

/** A line of a node's log. */
export interface LogLine {
  readonly event?: string;
  readonly [detail: string]: unknown;
}

export const ids = ["n1", "n2", "n3"];

/** All timers run after 300 ms at most. */
export const hasty: Environment = {
  ...systemEnvironment,
  time: {
    ...systemTime,
    every: (ms, run) => systemTime.every(Math.min(ms, 300), run),
    after: (ms, run) => systemTime.after(Math.min(ms, 300), run),
  },
};

/** Small files and short logs, so that the log is compacted often. */
const config: Partial<NodeConfig> = {
  electionTicks: 50,
  heartbeatTicks: 5,
  requestTimeoutMs: 1000,
  logSegmentBytes: 1 << 16,
  logTailBytes: 0,
  overlayBytesMax: 1 << 16,
};

export class SnapshotCluster {
  readonly root = mkdtempSync(join(tmpdir(), "slct-snapshot-"));
  readonly network = new Network();
  readonly nodes = new Map<string, RestartingNode>();
  /** The log lines of each node. */
  readonly logs = new Map<string, LogLine[]>();
  readonly fatal: unknown[] = [];
  readonly #listeners = new Set<() => void>();
  #written = 0;

  static async open(nodes = ids): Promise<SnapshotCluster> {
    const cluster = new SnapshotCluster();
    await Promise.all(nodes.map((id) => cluster.start(id)));
    await cluster.write(1);
    return cluster;
  }

  dir(id: string): string {
    return join(this.root, id);
  }

  node(id: string): RestartingNode {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`${id} is not running`);
    return node;
  }

  /** @param own what this start has otherwise than all others */
  async start(id: string, own: Partial<LocalMember> = {}): Promise<RestartingNode> {
    const logs = this.logs.get(id) ?? [];
    this.logs.set(id, logs);
    const write = (line: string) => {
      logs.push(JSON.parse(line) as LogLine);
      for (const look of [...this.#listeners]) look();
    };
    const onFatal = (error: unknown) => {
      this.fatal.push(error);
      for (const look of [...this.#listeners]) look();
    };
    const hooks = { logger: pino({ level: "info" }, { write }), environment: hasty, ...own.hooks };
    const common = { root: this.root, network: this.network, ids, onFatal };
    const node = await openMember(id, { ...common, ...own, config: { ...config, ...own.config }, hooks });
    this.nodes.set(id, node);
    return node;
  }

  async stop(id: string): Promise<void> {
    const node = this.node(id);
    this.nodes.delete(id);
    await node.close();
  }

  async close(): Promise<void> {
    await Promise.all([...this.nodes.values()].map((node) => node.close()));
    rmSync(this.root, { recursive: true });
  }

  /** Resolves when `holds` returns true. */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      if (this.fatal.length > 0) throw this.fatal[0];
      await lookAgain();
    }
  }

  /** Resolves as soon as `id` logs `event`. */
  untilLogged(id: string, event: string): Promise<void> {
    return new Promise((resolve) => {
      const look = () => {
        if (this.hasLogged(id, event) && this.#listeners.delete(look)) resolve();
      };
      this.#listeners.add(look);
      look();
    });
  }

  /** Whether `id` has logged `event` at least `times`. */
  hasLogged(id: string, event: string, times = 1): boolean {
    return this.count(id, event) >= times;
  }

  /** How often `id` has logged `event`. */
  count(id: string, event: string): number {
    return (this.logs.get(id) ?? []).filter((one) => one.event === event).length;
  }

  /** Creates `count` states of `bytes`. */
  async write(count: number, bytes = 1000): Promise<void> {
    const data = Buffer.from(JSON.stringify("x".repeat(bytes)));
    const one = async () => {
      const id = `s${++this.#written}`;
      const command: Command = { kind: "put", id, digest: id, data, selects: [] };
      while (!(await this.#submit(command)));
    };
    for (let left = count; left > 0; left -= 50)
      await Promise.all(Array.from({ length: Math.min(50, left) }, () => one()));
  }

  get written(): number {
    return this.#written;
  }

  /** Writes until all other nodes have compacted entries that `id` does not have yet. */
  async writeBeyond(id: string): Promise<void> {
    const behind = this.node(id).replica?.raft.status().lastIndex ?? 0;
    const others = [...this.nodes.keys()].filter((other) => other !== id);
    const begins = () => Math.min(...others.map((other) => this.firstIndexOf(other)));
    while (begins() <= behind + 1) await this.write(200);
  }

  /** The id of the leader; "" if there is none. */
  leader(): string {
    const all = [...this.nodes.values()].flatMap(({ replica }) => replica?.raft.status() ?? []);
    const leaders = all.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term);
    return leaders[0]?.id ?? "";
  }

  firstIndexOf(id: string): number {
    return this.nodes.get(id)?.replica?.log.firstIndex() ?? 0;
  }

  /** The state hash of each running node, once all have the same applied index. */
  async hashes(): Promise<string[]> {
    for (;;) {
      if (this.fatal.length > 0) throw this.fatal[0];
      const hashOf = async ({ replica }: RestartingNode) => replica?.store.stateHash().catch(() => undefined);
      const found = await Promise.all([...this.nodes.values()].map(hashOf));
      const indexes = new Set(found.map((one) => one?.index));
      if (indexes.size === 1 && !indexes.has(undefined)) return found.map((one) => one?.hash ?? "");
      await lookAgain();
    }
  }

  async #submit(command: Command): Promise<boolean> {
    const leader = this.nodes.get(this.leader());
    const done = leader?.submit(command).then(
      // `lock_error`: the state exists, because an earlier attempt without a response was applied.
      ({ outcome }) => outcome.ok || outcome.code === "lock_error",
      () => false,
    );
    if (done === undefined) await lookAgain();
    return (await done) ?? false;
  }
}

/** Waits a moment, so that checking a condition does not slow the nodes down. */
function lookAgain(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 5));
}
