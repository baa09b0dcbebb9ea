/**
 * Checks in 20 seconds, on any machine, whether slct has become slower. It creates states in short rounds, alternately
 * in slct and in the previous release. Only the ratio of the two rates counts.
 */
import { loadavg } from "node:os";
import { join } from "node:path";
import { previousDir } from "../../previous-release.ts";
import type { Found, Values } from "../figures.ts";
import { median } from "../load/statistics.ts";
import { measure } from "../measure.ts";
import type { BenchOptions } from "../options.ts";
import { SlctCluster } from "../slct.ts";
import { measureInTurns } from "../turns.ts";
import { create } from "../load/workloads.ts";

const rounds = 3;
const duration = { seconds: 2, warmupSeconds: 1 };
const connections = 64;

/** The lowest allowed ratio of the rates. Short rounds vary widely, so the guard only finds a large loss. */
const ratioMin = 0.5;

/** @throws Error when the ratio of a run is below the bound */
export async function guard(cluster: SlctCluster, dir: string, options: BenchOptions, found: Found): Promise<void> {
  const { runs, against: checkout = previousDir() } = options;
  const load = loadavg()[0] ?? NaN;
  const other = await SlctCluster.open({ dir: join(dir, "against"), checkout });
  const all: Values[] = [];
  try {
    for (let run = 0; run < runs; run++) all.push(await once(cluster, other));
  } finally {
    await other.stop();
  }
  const of = (name: string) => all.map((values) => Number(values[name]));
  const lowest = Math.min(...of("ratio"));
  found(`create 10 KB, c=${connections}${runs === 1 ? "" : `, ${runs} runs at load ${load.toFixed(0)}`}`, {
    runs,
    ratio: median(of("ratio")),
    lowest,
    highest: Math.max(...of("ratio")),
    perSecond: median(of("perSecond")),
    peerPerSecond: median(of("peerPerSecond")),
    cpuMicrosPerOp: median(of("cpuMicrosPerOp")),
    peerCpuMicrosPerOp: median(of("peerCpuMicrosPerOp")),
    loadAverage: load,
  });
  if (!(lowest >= ratioMin))
    throw new Error(`slct has become slower: ${lowest.toFixed(3)} of the rate of ${checkout}, bound ${ratioMin}`);
}

function once(cluster: SlctCluster, other: SlctCluster): Promise<Values> {
  const workload = () => create("create 10 KB", 10 * 1024, connections);
  const ours = () => measure(cluster, workload(), duration);
  const peers = () => measure(other, workload(), duration);
  return measureInTurns({ ours, peers }, rounds);
}
