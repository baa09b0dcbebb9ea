/**
 * A cluster of real processes for a test, started by the cluster script, and a client that retries as the protocol
 * says.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { promisify } from "node:util";
import { newestVersion } from "../../protocol/frozen/versions.ts";
import {
  clusterScript,
  startCluster,
  type ClusterChild,
  type Ended,
  type RunningMember,
} from "../../scripts/cluster-child.ts";
import { openCluster } from "../../src/cli/local/cluster-file.ts";
import { tokenHeader } from "../../src/cli/local/cluster-status.ts";
import { freeRun } from "../../src/node/free-ports.ts";
import { logTail, startNode, type NodeProcess } from "../../src/cli/local/node-process.ts";

export interface TestResponse<T = unknown> {
  readonly status: number;
  readonly headers: Headers;
  readonly body: T;
  /** ID of the node that responded. */
  readonly node: string;
}

export interface Call {
  readonly method?: string;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** Ask this node first, then the others; default: the one that responded last. */
  readonly node?: string;
  /** Send the request only once, without retries. */
  readonly once?: boolean;
}

const retryMs = 50;
const responsesWithinMs = 30_000;

/**
 * Waits until `ask` returns a value other than undefined and false.
 * @throws Error naming `what` after `withinMs`
 */
export async function waitFor<T>(
  what: string,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  withinMs = responsesWithinMs,
): Promise<T> {
  const end = performance.now() + withinMs;
  for (;;) {
    const response = await ask();
    if (response !== undefined && response !== false) return response;
    if (performance.now() > end) throw new Error(`waited ${withinMs} ms for ${what}`);
    await pause(retryMs);
  }
}

/** A data directory and the processes that use it. */
export class ProcessCluster {
  readonly dir: string;
  readonly port: number;
  readonly #size: number;
  readonly #members = new Map<string, RunningMember>();
  readonly #scripts: ClusterChild[] = [];
  readonly #nodes: NodeProcess[] = [];
  #last = "n1";
  #requests = 0;

  private constructor(dir: string, port: number, size: number) {
    this.dir = dir;
    this.port = port;
    this.#size = size;
  }

  /**
   * Starts `size` nodes on a fresh directory and free ports. Several nodes must agree to the default cluster version.
   * @param within returns a command in which the cluster script runs, such as `unshare`, for this directory
   */
  static async open(
    size: number,
    flags: readonly string[] = [],
    within: (dir: string) => readonly string[] = () => [],
  ): Promise<ProcessCluster> {
    const cluster = new ProcessCluster(mkdtempSync(join(tmpdir(), "slct-e2e-")), await freeRun(size), size);
    try {
      await cluster.startAll(flags, within(cluster.dir));
      if (size > 1) await cluster.#untilDefaultVersion();
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** A cluster of `size` nodes with an existing directory. Its nodes are not started yet. */
  static over(dir: string, port: number, size: number): ProcessCluster {
    return new ProcessCluster(dir, port, size);
  }

  async startAll(flags: readonly string[] = [], within: readonly string[] = []): Promise<ClusterChild> {
    return this.#run(
      ["--nodes", String(this.#size), "--port", String(this.port), "--data", this.dir, ...flags],
      within,
    );
  }

  /** Starts one node again. */
  async start(id: string, flags: readonly string[] = [], within: readonly string[] = []): Promise<ClusterChild> {
    return this.#run(["--data", this.dir, "--only", id, ...flags], within);
  }

  /** Runs one node with the program of another build, `main.js`. Resolves when it is ready. */
  async startBuild(id: string, program: string, flags: readonly string[] = []): Promise<void> {
    const node = await this.#spawnBuild(id, program, flags);
    this.#members.set(id, node);
    this.#nodes.push(node);
    await waitFor(`${id} to be ready`, async () => {
      const response = await this.#ask(id, "/readyz", {});
      return !(response instanceof Error) && response.status === 200;
    });
  }

  /** Runs one node with the program of another build, which refuses to start. Resolves when it has ended. */
  async refusedBuild(
    id: string,
    program: string,
    flags: readonly string[] = [],
  ): Promise<{ readonly end: string; readonly log: string }> {
    const node = await this.#spawnBuild(id, program, flags);
    return { end: await node.ended, log: logTail(node) };
  }

  async #spawnBuild(id: string, program: string, flags: readonly string[]): Promise<NodeProcess> {
    const file = await openCluster(this.dir, {});
    const member = file.members.find((one) => one.id === id);
    if (member === undefined) throw new Error(`${this.dir} has no node ${id}`);
    return startNode(this.dir, file, member, flags, { command: [process.execPath, program] });
  }

  /** Adds a node and waits until it has caught up. It may not vote yet. */
  async add(id: string, flags: readonly string[] = []): Promise<ClusterChild> {
    return this.#run(["--data", this.dir, "--add", id, ...flags]);
  }

  /** Removes a node from the cluster, and waits until its process has ended by itself. */
  async remove(id: string): Promise<void> {
    await promisify(execFile)(process.execPath, [clusterScript, "--data", this.dir, "--remove", id]);
    const { pid } = this.member(id);
    await waitFor(`the end of ${id}`, () => !isAlive(pid));
    this.#members.delete(id);
    if (this.#last === id) this.#last = this.ids[0] ?? id;
  }

  member(id: string): RunningMember {
    const member = this.#members.get(id);
    if (member === undefined) throw new Error(`no node ${id} was started`);
    return member;
  }

  get ids(): readonly string[] {
    return [...this.#members.keys()];
  }

  /** Sends a signal to one node. After SIGKILL and SIGTERM, it waits for the end of the process. */
  async kill(id: string, signal: NodeJS.Signals): Promise<void> {
    const { pid } = this.member(id);
    process.kill(pid, signal);
    if (signal === "SIGKILL" || signal === "SIGTERM") await waitFor(`the end of ${id}`, () => !isAlive(pid));
  }

  /** Stops all scripts and nodes. The data stays. */
  async stopAll(): Promise<Ended[]> {
    await Promise.all(this.#nodes.splice(0).map((node) => node.stop()));
    return Promise.all(this.#scripts.splice(0).map((script) => script.stop()));
  }

  /** Stops everything and removes the data. */
  async close(): Promise<void> {
    await this.stopAll();
    rmSync(this.dir, { recursive: true, force: true });
  }

  /** ID of the leader, according to the first node that responds. */
  async leader(): Promise<string> {
    return waitFor("a leader", async () => {
      const { body } = await this.call<{ Nodes: { ID: string; Role: string; Reachable: boolean }[] }>("/cluster");
      return body.Nodes.find(({ Role, Reachable }) => Role === "leader" && Reachable)?.ID;
    });
  }

  /**
   * Sends a request. While its outcome is unknown or there is no leader, repeats it with the same Request-Id at the
   * next node.
   * @throws Error after 30 s
   */
  async call<T = unknown>(path: string, call: Call = {}): Promise<TestResponse<T>> {
    const { method = "GET", body, once = false } = call;
    const headers = new Headers({ ...tokenHeader(), ...call.headers });
    if (body !== undefined && !headers.has("content-type")) headers.set("content-type", "application/json");
    if (method !== "GET" && !headers.has("request-id"))
      headers.set("request-id", `e2e-${process.pid}-${++this.#requests}`);
    const first = call.node ?? this.#last;
    const order = once ? [first] : [first, ...this.ids.filter((id) => id !== first)];
    const end = performance.now() + responsesWithinMs;
    for (let n = 0; ; n++) {
      const node = order[n % order.length] ?? first;
      const text = typeof body === "string" ? body : JSON.stringify(body);
      const response = await this.#ask<T>(node, path, {
        method,
        headers,
        ...(body === undefined ? {} : { body: text }),
      });
      const isOpen = response instanceof Error || response.status === 503 || response.status === 504;
      if (isOpen && !once) {
        if (performance.now() > end) throw new Error(`no response to ${method} ${path} within ${responsesWithinMs} ms`);
        await pause(retryMs);
        continue;
      }
      if (response instanceof Error) throw response;
      this.#last = node;
      return response;
    }
  }

  /** A majority can found the cluster at a lower version. The last node is then ready a moment before the version rises. */
  async #untilDefaultVersion(): Promise<void> {
    for (const id of this.ids) {
      await waitFor(`cluster version ${newestVersion} at ${id}`, async () => {
        const response = await this.#ask(id, "/healthz", {});
        return !(response instanceof Error) && Number(response.headers.get("slct-cluster-version")) >= newestVersion;
      });
    }
  }

  async #ask<T>(node: string, path: string, init: RequestInit): Promise<TestResponse<T> | Error> {
    try {
      const response = await fetch(`${this.member(node).api}${path}`, {
        ...init,
        signal: AbortSignal.timeout(responsesWithinMs),
      });
      const text = await response.text();
      const isJson = /json/.test(response.headers.get("content-type") ?? "");
      return {
        status: response.status,
        headers: response.headers,
        body: (isJson ? JSON.parse(text) : text) as T,
        node,
      };
    } catch (error) {
      return error as Error;
    }
  }

  async #run(flags: readonly string[], within: readonly string[] = []): Promise<ClusterChild> {
    const script = await startCluster(flags, within);
    this.#scripts.push(script);
    for (const member of script.nodes) this.#members.set(member.id, member);
    return script;
  }
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
