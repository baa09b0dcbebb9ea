/**
 * The nodes of a run: real processes, each with its own command and environment, on a network that faults can break.
 */
import { randomBytes } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import type { NodeOut } from "../../protocol/http/responses.ts";
import type { ClusterFile, ClusterMember } from "../../src/cli/local/cluster-file.ts";
import { isReady, readCluster } from "../../src/cli/local/cluster-status.ts";
import { apiOf, logTail, startNode, type NodeProcess } from "../../src/cli/local/node-process.ts";
import type { Armed } from "./arming.ts";
import type { Network, NodeAddresses } from "./network/network.ts";
import { foundDamage, type OwnEnd } from "./own-end.ts";

export interface ChaosClusterOptions {
  readonly dir: string;
  readonly size: number;
  readonly network: Network;
  /** Flags for every node. */
  readonly flags: readonly string[];
  /** Environment variables for a node, such as those that shift its clock. */
  readonly env: (id: string) => Readonly<Record<string, string>>;
}

interface ChaosNode {
  readonly place: NodeAddresses;
  process: NodeProcess | undefined;
  /** How its last process ended; undefined while it runs. */
  end: string | undefined;
  /** How often it was restarted to copy damaged records from the other nodes. */
  repairs: number;
  /** The run ended this process itself. */
  stopped: boolean;
  /** The node left the cluster or lost its disk, and never starts again. */
  isGone: boolean;
}

const entry = join(import.meta.dirname, "node.ts");
const stepMs = 50;
const revivalsMax = 3;
const repairsMax = 20;
const armMsMax = 3000;
/** Time limit for finding a leader. It is longer than an election, but another fault may have stopped the majority. */
const leaderlessMsMax = 10_000;
/** Time limit for the start of a node, on a busy machine. */
export const startMsMax = 120_000;

export class ChaosCluster {
  readonly network: Network;
  readonly dir: string;
  readonly #options: ChaosClusterOptions;
  readonly #nodes = new Map<string, ChaosNode>();
  #idsGiven = 0;
  #ownEnds: OwnEnd[] = [];
  #lastLeader = "";
  readonly #identity = {
    clusterId: `chaos-${randomBytes(6).toString("hex")}`,
    webhookSecret: `whsec_${randomBytes(32).toString("base64")}`,
  };

  /** Starts all nodes and waits until they serve. @throws Error with the end of the log of one that does not */
  static async open(options: ChaosClusterOptions): Promise<ChaosCluster> {
    const cluster = new ChaosCluster(options);
    try {
      for (let n = 0; n < options.size; n++) await cluster.#add();
      await cluster.startAll();
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  private constructor(options: ChaosClusterOptions) {
    this.#options = options;
    this.network = options.network;
    this.dir = options.dir;
    mkdirSync(options.dir, { recursive: true, mode: 0o700 });
  }

  /** Ids of all nodes that were not retired. */
  get ids(): readonly string[] {
    return this.#present().map(({ place }) => place.member.id);
  }

  /** Base URLs for clients. */
  apis(): readonly string[] {
    return this.#present().map(({ place }) => place.clientApi);
  }

  /** Base URLs that bypass the proxies, for operators. */
  directApis(): readonly string[] {
    return this.#present().map(({ place }) => apiOf(place.member));
  }

  /** Adds a node that will join the cluster when it is started. */
  async addJoining(): Promise<ClusterMember> {
    return this.#add({ joined: true });
  }

  /** Stops the node for good. Later calls to start or signal it do nothing, so a fault can still be undone. */
  async retire(id: string): Promise<void> {
    this.#node(id).isGone = true;
    await this.stop(id);
  }

  /** Nodes that ended by themselves since the last call. */
  takeOwnEnds(): readonly OwnEnd[] {
    return this.#ownEnds.splice(0);
  }

  /** Base URL that bypasses the proxies, for observers. */
  apiOf(id: string): string {
    return this.#running(id).api;
  }

  dataDir(id: string): string {
    return join(this.dir, id);
  }

  isUp(id: string): boolean {
    const { process, end } = this.#node(id);
    return process !== undefined && end === undefined;
  }

  /** How the last process of the node ended; undefined while it runs. */
  endOf(id: string): string | undefined {
    return this.#node(id).end;
  }

  pid(id: string): number {
    return this.#running(id).pid;
  }

  /** Starts the node if it is down; does not wait. */
  launch(id: string): void {
    const node = this.#node(id);
    if (node.isGone || this.isUp(id)) return;
    const { place } = node;
    const file: ClusterFile = {
      ...this.#identity,
      members: [...this.#nodes.values()].map(({ place }) => place.member),
    };
    const { network, flags, env } = this.#options;
    const process_ = startNode(
      this.dir,
      file,
      place.member,
      ["--callback-allow", network.callbackAllow, ...place.flags, ...flags],
      { command: [...place.prefix, process.execPath, entry], env: env(id) },
    );
    Object.assign(node, { process: process_, end: undefined, stopped: false });
    void process_.ended.then((how) => {
      if (node.process !== process_) return;
      node.end = how;
      if (node.stopped) return;
      const end = { id, how, said: logTail(process_, 1) };
      this.#ownEnds.push(end);
      // Restart it, as a process manager would. A node may find damaged records long after the fault.
      if (foundDamage(end) && node.repairs++ < repairsMax) this.launch(id);
    });
  }

  /** Starts the node and waits until it serves. @throws Error when it does not within two minutes */
  async start(id: string): Promise<void> {
    this.launch(id);
    await this.untilReady(id);
  }

  /**
   * Like {@link start}, but tries again if the node ends: a fault can still end it shortly after the fault was undone.
   * @throws Error when it keeps ending
   */
  async revive(id: string): Promise<void> {
    for (let left = revivalsMax; ; left--) {
      try {
        return await this.start(id);
      } catch (error) {
        if (this.isUp(id) || left === 0) throw error;
      }
    }
  }

  async startAll(): Promise<void> {
    for (const id of this.ids) this.launch(id);
    await Promise.all(this.ids.map((id) => this.untilReady(id)));
  }

  /** @throws Error when the node ends, or does not serve in time */
  async untilReady(id: string, withinMs = startMsMax): Promise<void> {
    const node = this.#running(id);
    const endMs = performance.now() + withinMs;
    while (!this.#node(id).isGone && !(await isReady(node.api))) {
      const end = this.endOf(id);
      if (end !== undefined || performance.now() > endMs)
        throw new Error(`${id} ${end ?? "is not ready in time"}; the end of its log:\n${logTail(node)}`);
      await pause(stepMs);
    }
  }

  isReady(id: string): Promise<boolean> {
    return isReady(this.apiOf(id));
  }

  /** The last message of the node's log. */
  lastWords(id: string): string {
    const last = logTail(this.#running(id), 1);
    return /"(?:err|error)":\{[^}]*"message":"([^"]*)"/.exec(last)?.[1] ?? last;
  }

  /** Sends SIGTERM, as an operator would, and waits for the end. */
  async stop(id: string): Promise<void> {
    const node = this.#node(id);
    node.stopped = true;
    await node.process?.stop();
  }

  /** With SIGKILL, it also waits for the end of the process. */
  async signal(id: string, signal: "SIGKILL" | "SIGSTOP" | "SIGCONT"): Promise<void> {
    if (!this.isUp(id)) return;
    const node = this.#running(id);
    if (signal === "SIGKILL") this.#node(id).stopped = true;
    process.kill(node.pid, signal);
    if (signal === "SIGKILL") await node.ended;
  }

  /**
   * Arms one failpoint of the node and disarms the others; null disarms all. It waits for the node's response for at most
   * three seconds, because the node may be stopped.
   */
  async arm(id: string, armed: Armed | null): Promise<void> {
    if (this.isUp(id)) await Promise.race([this.#running(id).ask({ arm: armed }), pause(armMsMax)]);
  }

  /** The status that the node reports for itself; undefined when it does not respond. */
  async status(id: string): Promise<NodeOut | undefined> {
    if (!this.isUp(id)) return undefined;
    return (await readCluster(this.apiOf(id)))?.find(({ ID }) => ID === id);
  }

  async statuses(): Promise<readonly NodeOut[]> {
    const all = await Promise.all(this.ids.map((id) => this.status(id)));
    return all.filter((one) => one !== undefined);
  }

  /**
   * The node that reports the role of leader in the highest term. Without one for ten seconds: the last known leader.
   */
  async leader(): Promise<string> {
    const endMs = performance.now() + leaderlessMsMax;
    for (;;) {
      const leaders = (await this.statuses()).filter(({ Role }) => Role === "leader");
      const latest = leaders.sort((a, b) => b.Term - a.Term)[0];
      if (latest !== undefined) return (this.#lastLeader = latest.ID);
      if (performance.now() > endMs) return this.ids.find((id) => id === this.#lastLeader) ?? this.ids[0] ?? "";
      await pause(stepMs);
    }
  }

  /** Stops all nodes. Their data stays. */
  async close(): Promise<void> {
    await Promise.all(
      [...this.#nodes].map(async ([id, { process }]) => {
        await this.signal(id, "SIGCONT");
        if (process !== undefined) await this.stop(id);
      }),
    );
  }

  async #add(also: { joined?: true } = {}): Promise<ClusterMember> {
    const id = `n${++this.#idsGiven}`;
    const found = await this.#options.network.place(id);
    const place = { ...found, member: { ...found.member, ...also } };
    this.#nodes.set(id, { place, process: undefined, end: undefined, repairs: 0, stopped: false, isGone: false });
    return place.member;
  }

  #present(): readonly ChaosNode[] {
    return [...this.#nodes.values()].filter(({ isGone }) => !isGone);
  }

  #node(id: string): ChaosNode {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  #running(id: string): NodeProcess {
    const { process } = this.#node(id);
    if (process === undefined) throw new Error(`${id} was never started`);
    return process;
  }
}
