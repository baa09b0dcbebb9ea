/**
 * Throughput, latency and cost with ingress workers, on three nodes and on one. The same workloads run alternately on
 * clusters that differ only in the number of workers. The figures are medians.
 */
import { join } from "node:path";
import type { Found, Values } from "../figures.js";
import { median, sum } from "../load/statistics.js";
import { measure } from "../measure.js";
import { isChosen, type BenchOptions } from "../options.js";
import { SlctCluster } from "../slct.js";
import { create, mixed, reads, steps, type SlctWorkload } from "../load/workloads.js";

const sizes = [3, 1] as const;
const kibibyte = 1024;

/** @param counts numbers of workers per node; each number has its own cluster */
export async function ingress(
  dir: string,
  counts: readonly number[],
  options: BenchOptions,
  found: Found,
): Promise<void> {
  for (const nodes of sizes) {
    const clusters: SlctCluster[] = [];
    try {
      for (const workers of counts)
        clusters.push(await SlctCluster.open({ dir: join(dir, `${nodes}-${workers}`), nodes, workers }));
      for (const connections of options.connections)
        await onAll({ clusters, counts, nodes, connections }, options, found);
    } finally {
      await Promise.all(clusters.map((cluster) => cluster.stop()));
    }
  }
}

interface Clusters {
  readonly clusters: readonly SlctCluster[];
  readonly counts: readonly number[];
  readonly nodes: number;
  readonly connections: number;
}

async function onAll(all: Clusters, options: BenchOptions, found: Found): Promise<void> {
  const { clusters, counts, nodes, connections } = all;
  for (const make of workloads(connections)) {
    const { name } = make();
    if (!isChosen(name, options.only)) continue;
    const rounds = clusters.map((): Values[] => []);
    for (let round = 0; round < options.rounds; round++) {
      // Another cluster is first in each round.
      for (let n = 0; n < clusters.length; n++) {
        const at = (round + n) % clusters.length;
        const cluster = clusters[at];
        if (cluster !== undefined) rounds[at]?.push(withCore(await measure(cluster, make(), options), counts[at] ?? 0));
      }
    }
    rounds.forEach((measured, at) => {
      const where = `${counted(nodes, "node")}, ${counted(counts[at] ?? 0, "worker")}`;
      found(`${name}, c=${connections}, ${where}`, medians(measured));
    });
  }
}

/** A workload can be used only once, so this returns functions that make them. */
function workloads(connections: number): readonly (() => SlctWorkload)[] {
  return [
    () => create("create 256 B", 256, connections),
    () => create("create 10 KB", 10 * kibibyte, connections),
    () => steps(connections),
    () => reads("linearizable GET 10 KB", 10 * kibibyte, connections),
    () => mixed(connections),
  ];
}

function counted(count: number, what: string): string {
  return `${count} ${what}${count === 1 ? "" : "s"}`;
}

/** Adds the CPU of the nodes without their workers. In the list of processes, each node comes before its workers. */
function withCore(values: Values, workers: number): Values {
  const cores = [values.nodeCores ?? NaN].flat().filter((_, n) => n % (workers + 1) === 0);
  const used = sum(cores);
  return { ...values, coreMicrosPerOp: (used * 1e6) / Number(values.perSecond) };
}

function medians(rounds: readonly Values[]): Values {
  const names = ["perSecond", "p50Ms", "p99Ms", "cpuMicrosPerOp", "coreMicrosPerOp", "loadCores"];
  return Object.fromEntries(names.map((name) => [name, median(rounds.map((one) => Number(one[name])))]));
}
