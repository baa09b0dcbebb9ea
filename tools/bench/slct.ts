/** The measured cluster: its nodes are child processes with the default settings. */
import { mkdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { addMember, openCluster, type ClusterFile, type ClusterMember } from "../../src/cli/local/cluster-file.ts";
import { isReady, leaderAt, poll } from "../../src/cli/local/cluster-status.ts";
import { freeRun } from "../../src/node/free-ports.ts";
import { addToCluster, removeFromCluster } from "../../src/cli/local/membership.ts";
import { apiOf, logTail, mainFile, startNode, type NodeProcess } from "../../src/cli/local/node-process.ts";
import { Connection } from "./load/connection.ts";
import { heapFlags, heapVariables, liveHeapMiB } from "./load/heap.ts";
import { sum } from "./load/statistics.ts";
import { assertOnDisk, diskBytes, metric } from "./load/usage.ts";
import type { Subject } from "./load/workload.ts";

const nodesDefault = 3;
const readyMs = 60_000;

/** The allowed flags: names, addresses, and flags for measuring. Any other flag could change the result. */
const identityFlags =
  /^--(id|cluster-id|data-dir|members|host|port|callback-allow|cpu-prof|cpu-prof-dir|cpu-prof-name|import|expose-gc)$/;
const identityVariables = /^SLCT_CALLBACK_(SECRETS|ALLOW)$/;

/** Flags and variables that change a default setting of the node. Durability is such a setting. */
export function deviations(argv: readonly string[], variables: readonly string[]): string[] {
  const flags = argv.map((one) => one.split("=")[0] ?? "").filter((one) => one.startsWith("--"));
  return [
    ...flags.filter((flag) => !identityFlags.test(flag)),
    ...variables.filter((name) => name.startsWith("SLCT_") && !identityVariables.test(name)),
  ];
}

export interface SlctOptions {
  /** The directory of the cluster. It must be on a disk, and not in memory. */
  readonly dir: string;
  /** Default 3. */
  readonly nodes?: number;
  /** Flags of the nodes. No other setting may differ from the defaults. */
  readonly flags?: readonly string[];
  /** Where each node writes its CPU profile when it ends. */
  readonly profileDir?: string;
  /** The nodes report their heaps, which {@link SlctCluster.liveHeapsMiB} needs. */
  readonly watchHeap?: boolean;
  /** Flags of Node.js and variables that load a part of the benchmark into each node. */
  readonly preload?: { readonly flags: readonly string[]; readonly env: Readonly<Record<string, string>> };
  /** Another built checkout of slct, whose nodes run instead. */
  readonly checkout?: string;
  /** Fills the data directory of a node before its first start. */
  readonly prepare?: (
    cluster: ClusterFile,
    node: { readonly id: string; readonly dataDir: string },
  ) => Promise<unknown>;
}

export class SlctCluster implements Subject<Connection> {
  readonly name = "slct";
  readonly #options: SlctOptions;
  #cluster: ClusterFile;
  readonly #nodes = new Map<string, NodeProcess>();

  static async open(options: SlctOptions): Promise<SlctCluster> {
    const { nodes = nodesDefault } = options;
    mkdirSync(options.dir, { recursive: true });
    assertOnDisk(options.dir);
    const file = await openCluster(join(options.dir, "slct"), { nodes, port: await freeRun(nodes) });
    const cluster = new SlctCluster(options, file);
    try {
      for (const { id } of file.members) await options.prepare?.(file, { id, dataDir: cluster.dataDir(id) });
      for (const { id } of file.members) cluster.start(id);
      for (const { id } of file.members) await cluster.untilReady(id);
      cluster.#assertDefaults();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  private constructor(options: SlctOptions, cluster: ClusterFile) {
    this.#options = options;
    this.#cluster = cluster;
    // This listener runs first, so the nodes end before another listener removes their directory.
    process.prependOnceListener("exit", () => this.#nodes.forEach((node) => node.kill()));
  }

  get clusterId(): string {
    return this.#cluster.clusterId;
  }

  get ids(): readonly string[] {
    return this.#cluster.members.map(({ id }) => id);
  }

  get apis(): readonly string[] {
    return this.#cluster.members.map(apiOf);
  }

  get pids(): readonly number[] {
    return this.ids.flatMap((id) => this.#nodes.get(id)?.pid ?? []);
  }

  open(worker: number): Promise<Connection> {
    return Connection.open(this.apis[worker % this.apis.length] ?? "");
  }

  async syncs(): Promise<number> {
    return sum(await this.metrics("slct_log_sync_seconds_count"));
  }

  /** The value of the metric on each node. */
  async metrics(name: string): Promise<number[]> {
    return (await this.metricTexts()).map((text) => metric(text, name));
  }

  metricTexts(): Promise<string[]> {
    return Promise.all(this.apis.map(async (api) => (await fetch(`${api}/metrics`)).text()));
  }

  /** The heap of each node after a garbage collection. */
  liveHeapsMiB(): Promise<number[]> {
    return Promise.all(this.ids.map((id) => this.liveHeapMiB(id)));
  }

  liveHeapMiB(id: string): Promise<number> {
    return liveHeapMiB(this.#node(id).pid, this.#heapFile(id));
  }

  #heapFile(id: string): string {
    return resolve(this.#options.dir, `${id}.heap`);
  }

  /** Bytes on the disk of each node. */
  disk(): number[] {
    return this.ids.map((id) => diskBytes(this.dataDir(id)));
  }

  /** Asks one node after the other, because some may be down. */
  async leader(): Promise<string> {
    const found = await poll(async () => {
      for (const api of this.apis) {
        const leader = await leaderAt(api);
        if (leader !== undefined) return leader;
      }
      return undefined;
    }, readyMs);
    if (found === undefined) throw new Error(`no leader within ${readyMs / 1000} s`);
    return found;
  }

  /** The flags of Node.js that make a process write its CPU profile, if profiles are wanted. */
  profileFlags(name: string): string[] {
    const { profileDir } = this.#options;
    if (profileDir === undefined) return [];
    return ["--cpu-prof", "--cpu-prof-dir", resolve(profileDir), "--cpu-prof-name", `${name}.cpuprofile`];
  }

  start(id: string): void {
    const { flags = [], watchHeap, preload, checkout } = this.#options;
    const program = checkout === undefined ? mainFile : resolve(checkout, "dist/src/main.js");
    const probes = watchHeap ? heapFlags : [];
    const command = [process.execPath, ...this.profileFlags(id), ...probes, ...(preload?.flags ?? []), program];
    const env = {
      ...preload?.env,
      ...(watchHeap && heapVariables(this.#heapFile(id))),
    };
    const dir = join(this.#options.dir, "slct");
    this.#nodes.set(id, startNode(dir, this.#cluster, this.#member(id), flags, { command, env }));
  }

  /** @throws Error with the end of the node's log */
  async untilReady(id: string, withinMs = readyMs): Promise<void> {
    const node = this.#node(id);
    let end: string | undefined;
    void node.ended.then((how) => (end = how));
    const ready = await poll(async () => (end !== undefined || (await isReady(node.api)) ? true : undefined), withinMs);
    if (end !== undefined || ready === undefined)
      throw new Error(`node ${id} is not ready (${end ?? "still running"}):\n${logTail(node)}`);
  }

  /** Sends SIGKILL and waits for the end of the process. */
  async kill(id: string): Promise<void> {
    const node = this.#node(id);
    node.kill();
    await node.ended;
    this.#nodes.delete(id);
  }

  /** Kills the nodes that run, and starts all. */
  async restartAll(withinMs: number): Promise<void> {
    await Promise.all([...this.#nodes.keys()].map((id) => this.kill(id)));
    for (const id of this.ids) this.start(id);
    for (const id of this.ids) await this.untilReady(id, withinMs);
  }

  /** Resolves when the new node has caught up. */
  async addMember(withinMs: number): Promise<void> {
    const member = await addMember(join(this.#options.dir, "slct"), this.#cluster, `n${this.ids.length + 1}`);
    this.#cluster = { ...this.#cluster, members: [...this.#cluster.members, member] };
    this.start(member.id);
    await addToCluster(this.#cluster, member);
    await this.untilReady(member.id, withinMs);
  }

  async removeMember(id: string): Promise<void> {
    await removeFromCluster(join(this.#options.dir, "slct"), this.#cluster, id);
    await this.kill(id);
    this.#cluster = { ...this.#cluster, members: this.#cluster.members.filter((member) => member.id !== id) };
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#nodes.values()].map((node) => node.stop()));
    this.#nodes.clear();
  }

  /** Checks the command lines and variables of the running nodes. */
  #assertDefaults(): void {
    for (const [id, { pid }] of this.#nodes) {
      const list = (file: string) => readFileSync(`/proc/${pid}/${file}`, "utf8").split("\0");
      const variables = list("environ").map((one) => one.split("=")[0] ?? "");
      const given = [...(this.#options.flags ?? []), ...(this.#options.preload?.flags ?? [])].map(
        (one) => one.split("=")[0],
      );
      const found = deviations(list("cmdline"), variables).filter((one) => !given.includes(one));
      if (found.length > 0) throw new Error(`node ${id} does not run with the defaults: ${found.join(", ")}`);
    }
  }

  #node(id: string): NodeProcess {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`node ${id} is down`);
    return node;
  }

  #member(id: string): ClusterMember {
    const member = this.#cluster.members.find((one) => one.id === id);
    if (member === undefined) throw new Error(`there is no node ${id}`);
    return member;
  }

  dataDir(id: string): string {
    return join(this.#options.dir, "slct", id);
  }
}
