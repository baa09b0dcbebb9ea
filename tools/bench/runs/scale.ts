/**
 * Measures the cost of an operation, memory, disk, restart and idle CPU while the service holds more and more items.
 *
 * Each size is compared with a second cluster that keeps the smallest size, in alternating rounds. The measurements of
 * two sizes are minutes apart, and in that time the speed of a machine changes more than the cost.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { Found, Values } from "../figures.ts";
import { fill } from "../load/fill.ts";
import { watchLongest } from "../load/histograms.ts";
import { measure } from "../measure.ts";
import { isChosen, type BenchOptions } from "../options.ts";
import { probeOf, scenarios, sizesOf, type Scenario } from "./scale-scenarios.ts";
import type { SlctCluster } from "../slct.ts";
import { timersAtOnce, timersOn } from "./timers-at-once.ts";
import { usageOf } from "../load/usage.ts";
import { measureInTurns } from "../turns.ts";

const probers = 16;
const quietCores = 0.1;
const quietSecondsMax = 600;
/**
 * Quiet time before idle CPU is measured. V8 collects garbage up to 45 s after the work, and LevelDB merges in bursts.
 */
const calmSeconds = 60;
/** This time is long, because one garbage collection needs up to half a second of CPU. */
const idleSeconds = 60;
/** Idling takes minutes to measure, so it is done once: at this size, or at the largest one below it. */
const idleSize = 1_000_000;
const restartMsMax = 600_000;

/** Opens a cluster for `use`. @param nodes default 3 */
export type OnCluster = (use: (cluster: SlctCluster) => Promise<void>, nodes?: number) => Promise<void>;

/** Each scenario has its own clusters. */
export async function scale(onCluster: OnCluster, options: BenchOptions, found: Found): Promise<void> {
  for (const scenario of scenarios) {
    if (!isChosen(scenario.name, options.only)) continue;
    await onCluster((small) => onCluster((growing) => grow({ small, growing, scenario, options, found })));
  }
  for (const { name, nodes } of timersOn) {
    if (isChosen(name, options.only)) await onCluster((cluster) => timersAtOnce(cluster, name, options, found), nodes);
  }
}

interface Growth {
  readonly small: SlctCluster;
  readonly growing: SlctCluster;
  readonly scenario: Scenario;
  readonly options: BenchOptions;
  readonly found: Found;
}

async function grow({ small, growing, scenario, options, found }: Growth): Promise<void> {
  const { name, smallest, batch } = scenario;
  const [first = smallest, ...larger] = sizesOf(scenario, options.count);
  await fill(small, { from: 0, to: first, body: batch });
  const probe = (cluster: SlctCluster, size: number) => () =>
    measure(cluster, probeOf(scenario, size, probers), options);
  let loaded = 0;
  for (const size of [first, ...larger]) {
    const longest = await watchLongest(growing);
    const beganMs = performance.now();
    await fill(growing, { from: loaded, to: size, body: batch });
    const loadedPerSecond = (size - loaded) / ((performance.now() - beganMs) / 1000);
    loaded = size;
    await untilQuiet(growing);
    const pair = { ours: probe(growing, size), peers: probe(small, first) };
    const { perSecond, p50Ms, p99Ms, cpuMicrosPerOp, peerCpuMicrosPerOp } = await measureInTurns(pair, options.rounds);
    await untilQuiet(growing);
    const memory = growing.pids.map(usageOf);
    found(`${name} ${size}`, {
      perSecond: perSecond ?? NaN,
      p50Ms: p50Ms ?? NaN,
      p99Ms: p99Ms ?? NaN,
      cpuMicrosPerOp: cpuMicrosPerOp ?? NaN,
      costRatio: Number(cpuMicrosPerOp) / Number(peerCpuMicrosPerOp),
      loadedPerSecond,
      rssMiB: memory.map((one) => one.rssMiB),
      ownMiB: memory.map((one) => one.ownMiB),
      diskGb: Math.max(...growing.disk()) / 1e9,
      ...(size === Math.min(idleSize, larger.at(-1) ?? first) && (await idle(growing))),
      ...(await longest()),
      restartSeconds: await restart(growing),
    });
  }
}

/**
 * Waits until every node uses less than a tenth of a core for `seconds` in a row. Then compaction and followers are
 * done.
 */
async function untilQuiet(cluster: SlctCluster, seconds = 1): Promise<void> {
  let quiet = 0;
  for (let second = 0; second < quietSecondsMax && quiet < seconds; second++)
    quiet = (await coresOfBusiest(cluster, 1)) < quietCores ? quiet + 1 : 0;
}

/** CPU of the busiest node, and the number of new log entries. */
async function idle(cluster: SlctCluster): Promise<Values> {
  const lastIndex = async () => Math.max(...(await cluster.metrics("slct_raft_last_index")));
  await untilQuiet(cluster, calmSeconds);
  const index = await lastIndex();
  const idlePercent = (await coresOfBusiest(cluster, idleSeconds)) * 100;
  return { idlePercent, idleEntries: (await lastIndex()) - index };
}

/** The CPU that the busiest node uses in the next `seconds`, in cores. */
async function coresOfBusiest(cluster: SlctCluster, seconds: number): Promise<number> {
  const cpuSeconds = () => cluster.pids.map((pid) => usageOf(pid).cpuSeconds);
  const before = cpuSeconds();
  await pause(seconds * 1000);
  return Math.max(...cpuSeconds().map((one, n) => one - (before[n] ?? 0))) / seconds;
}

/** Kills a follower and starts it again. @returns seconds from the start to `/readyz` */
async function restart(cluster: SlctCluster): Promise<number> {
  const leader = await cluster.leader();
  const id = cluster.ids.find((one) => one !== leader) ?? "";
  await cluster.kill(id);
  const beganMs = performance.now();
  cluster.start(id);
  await cluster.untilReady(id, restartMsMax);
  return (performance.now() - beganMs) / 1000;
}
