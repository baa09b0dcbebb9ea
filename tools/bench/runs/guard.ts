/**
 * Checks in 20 seconds, on any machine, whether slct has become slower. It creates states in short rounds, alternately
 * in slct and in a simple store that never changes, the yardstick. Only the ratio of the two rates counts.
 */
import { loadavg } from "node:os";
import type { Connection } from "../load/connection.js";
import type { Found, Values } from "../figures.js";
import { median } from "../load/statistics.js";
import { measure } from "../measure.js";
import type { SlctCluster } from "../slct.js";
import { measureInTurns } from "../turns.js";
import type { Subject } from "../load/workload.js";
import { create } from "../load/workloads.js";
import { openYardstick } from "./yardstick.js";

const rounds = 3;
const duration = { seconds: 2, warmupSeconds: 1 };
const connections = 64;

/**
 * The lowest allowed ratio of the rates. The ratio varies widely (tools/bench/README.md), so
 * the guard only finds a change that makes slct several times slower.
 */
const ratioMin = 0.1;

/** @throws Error when the ratio of a run is below the bound */
export async function guard(cluster: SlctCluster, dir: string, runs: number, found: Found): Promise<void> {
  const load = loadavg()[0] ?? NaN;
  const yardstick = await openYardstick(dir);
  const all: Values[] = [];
  try {
    for (let run = 0; run < runs; run++) all.push(await once(cluster, yardstick));
  } finally {
    await yardstick.stop();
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
    throw new Error(`slct has become slower: ${lowest.toFixed(3)} of the yardstick, bound ${ratioMin}`);
}

function once(cluster: SlctCluster, yardstick: Subject<Connection>): Promise<Values> {
  const workload = () => create("create 10 KB", 10 * 1024, connections);
  const ours = () => measure(cluster, workload(), duration);
  const peers = () => measure(yardstick, workload(), duration);
  return measureInTurns({ ours, peers }, rounds);
}
