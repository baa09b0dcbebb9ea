/** One measurement of one workload on one workflow engine, in a closed loop. */
import { median, percentile, sum } from "../load/statistics.ts";
import { ownCpuSeconds, treeCpuSeconds } from "../load/usage.ts";
import type { Engine } from "./engine.ts";
import type { WorkflowLoad } from "./workloads.ts";

/** The rate and all costs are per unit of the workload. The percentiles are those of whole runs. */
export type Round = Readonly<Record<string, number>> & { readonly perSecond: number };

/** Runs that are active after `seconds` are awaited and counted, because their cost cannot be told from that of the others. */
export async function measureRound(
  engine: Engine,
  load: WorkflowLoad,
  { seconds, connections }: { readonly seconds: number; readonly connections: number },
): Promise<Round> {
  const before = await totals(engine);
  const nodesBefore = engine.nodePids.map(treeCpuSeconds);
  const timesMs: number[] = [];
  const beganMs = performance.now();
  await repeat(engine, load.atATime ?? connections, async () => {
    const startedMs = performance.now();
    await load.run(engine);
    timesMs.push(performance.now() - startedMs);
    return performance.now() < beganMs + seconds * 1000;
  });
  const msPerRun = load.atATime === 1 ? median(timesMs) : (performance.now() - beganMs) / timesMs.length;
  const after = await totals(engine);
  const ofNodes = engine.nodePids.map((pid, at) => treeCpuSeconds(pid) - (nodesBefore[at] ?? NaN));
  if (after.syncs !== undefined && after.syncs === before.syncs)
    throw new Error(`${timesMs.length} runs have ended without one synced write`);
  const units = timesMs.length * load.unitsPerRun;
  return {
    perSecond: (load.unitsPerRun * 1000) / msPerRun,
    p50Ms: median(timesMs),
    p99Ms: percentile(timesMs, 0.99),
    busiestNodeCpuMs: (Math.max(...ofNodes) * 1000) / units,
    ...Object.fromEntries(
      Object.entries(after).map(([name, total]) => [name, (total - (before[name] ?? NaN)) / units]),
    ),
  };
}

/** Calls `once` in several loops at the same time, in each until it returns false. The first failure ends them all. */
export async function repeat(engine: Engine, loops: number, once: () => Promise<boolean>): Promise<void> {
  const over = new AbortController();
  const loop = async () => {
    for (let goesOn = true; goesOn && !over.signal.aborted;) goesOn = await once();
  };
  await Promise.race([Promise.all(Array.from({ length: loops }, loop)), engine.failed]).finally(() => over.abort());
}

async function totals(engine: Engine): Promise<Readonly<Record<string, number>>> {
  return {
    nodesCpuMs: sum(engine.nodePids.map(treeCpuSeconds)) * 1000,
    workerCpuMs: treeCpuSeconds(engine.workerPid) * 1000,
    clientCpuMs: ownCpuSeconds() * 1000,
    ...(await engine.counters?.()),
  };
}
