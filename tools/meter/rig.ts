/** A real node and a real worker, each with a probe, and the counts of what they do in a span of time. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { periodMs } from "../../cluster/health/consistency.ts";
import { createClient } from "slct/client";
import { metric } from "../bench/load/usage.ts";
import { SlctCluster } from "../bench/slct.ts";
import { requestsIn } from "../bench/workflows/slct-engine.ts";
import { startWorker, type WorkerProcess } from "../bench/workflows/worker-process.ts";
import type { Span } from "./counts.ts";
import { probeFlags, probeVariables, readProbe, type Detail, type Reading } from "./probe.ts";
import type { Target } from "./workloads.ts";

/** A node flushes its changed records once in a period, and that belongs to the work. */
const flushMs = periodMs + 500;
const flushWaitsMax = 20;

export class Rig {
  readonly target: Target;
  readonly #dir: string;
  readonly #cluster: SlctCluster;
  readonly #worker: WorkerProcess;

  static async open(dir: string, detail: Detail): Promise<Rig> {
    const preload = { flags: probeFlags, env: probeVariables(join(dir, "node"), detail) };
    const cluster = await SlctCluster.open({ dir, nodes: 1, preload });
    const env = { ...process.env, ...probeVariables(join(dir, "worker"), detail) };
    const program = new URL("worker.ts", import.meta.url);
    return new Rig(dir, cluster, await startWorker(program, cluster.apis, { execArgv: [...probeFlags], env }));
  }

  private constructor(dir: string, cluster: SlctCluster, worker: WorkerProcess) {
    this.#dir = dir;
    this.#cluster = cluster;
    this.#worker = worker;
    this.target = { client: createClient({ endpoints: cluster.apis }), api: cluster.apis[0] ?? "" };
  }

  /** Counts from the beginning of `work` until the node has flushed its changes. The metrics are read outside that span. */
  async measure(work: () => Promise<void>): Promise<Span> {
    const before = await this.#metrics();
    const from = await this.#probes();
    const beganMs = performance.now();
    await Promise.race([work(), this.#worker.failed]);
    for (let waits = 0; waits < flushWaitsMax; waits++) {
      await sleep(flushMs);
      const ms = performance.now() - beganMs;
      const to = await this.#probes();
      const after = await this.#metrics();
      if (metric(after, "slct_flushed_index") < metric(after, "slct_raft_applied_index")) continue;
      return {
        ms,
        node: difference(to.node, from.node),
        worker: difference(to.worker, from.worker),
        records: metric(after, "slct_records_changed_total") - metric(before, "slct_records_changed_total"),
        requests: requestsIn(after) - requestsIn(before),
      };
    }
    throw new Error(`the node has not flushed its records within ${(flushWaitsMax * flushMs) / 1000} s`);
  }

  async close(): Promise<void> {
    await this.#worker.stop();
    await this.#cluster.stop();
  }

  async #metrics(): Promise<string> {
    return (await this.#cluster.metricTexts()).join("\n");
  }

  async #probes(): Promise<Pick<Span, "node" | "worker">> {
    const [node, worker] = await Promise.all([
      readProbe(this.#cluster.pids[0] ?? 0, join(this.#dir, "node")),
      readProbe(this.#worker.workerPid, join(this.#dir, "worker")),
    ]);
    return { node, worker };
  }
}

function difference(to: Reading, from: Reading): Reading {
  const added = Object.entries(to.functions).map(
    ([name, count]) => [name, count - (from.functions[name] ?? 0)] as const,
  );
  return { bytes: to.bytes - from.bytes, functions: Object.fromEntries(added) };
}
