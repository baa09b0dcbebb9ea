/** Measures ten steps on two cells at once, in turns with one cell. Cells share nothing, so a step should cost the same CPU. */
import { join } from "node:path";
import type { Found } from "../figures.ts";
import { median, rangeOf, sum } from "../load/statistics.ts";
import type { BenchOptions } from "../options.ts";
import { SlctCluster } from "../slct.ts";
import { alternate } from "../turns.ts";
import type { Engine } from "../workflows/engine.ts";
import { measureRound, type Round } from "../workflows/round.ts";
import { openSlct } from "../workflows/slct-engine.ts";
import { figureName, tenSteps } from "../workflows/workloads.ts";
import { medians } from "./workflows.ts";

export async function cells(dir: string, options: BenchOptions, found: Found): Promise<void> {
  const clusters: SlctCluster[] = [];
  const engines: Engine[] = [];
  try {
    for (const name of ["cell-1", "cell-2"]) {
      const profile = options.cpuProf && { profileDir: join(options.out, name) };
      const cluster = await SlctCluster.open({ dir: join(dir, name), nodes: 1, ...profile });
      clusters.push(cluster);
      engines.push(await openSlct(cluster));
    }
    await compareCells(engines, options, found);
  } finally {
    for (const one of [...engines, ...clusters]) await one.stop();
  }
}

async function compareCells(both: readonly Engine[], options: BenchOptions, found: Found): Promise<void> {
  const connections = options.connections[0] ?? 64;
  const measure = async (engines: readonly Engine[], seconds = options.seconds) =>
    together(await Promise.all(engines.map((engine) => measureRound(engine, tenSteps, { seconds, connections }))));
  await measure(both, options.warmupSeconds);
  const pair = { ours: () => measure(both), peers: () => measure(both.slice(0, 1)) };
  const { our: two, peer: one } = await alternate(pair, options.rounds);
  const cpuOf = (round: Round | undefined) => (round?.["nodesCpuMs"] ?? NaN) + (round?.["workerCpuMs"] ?? NaN);
  const ratios = two.map((round, at) => cpuOf(round) / cpuOf(one[at]));
  found(figureName(tenSteps, connections, "one cell"), medians(one));
  found(figureName(tenSteps, connections, "two cells"), {
    ...medians(two),
    cpuRatio: median(ratios),
    cpuRange: rangeOf(ratios),
  });
}

/** The rates of the cells add up, and each cost is the mean of all their steps. */
function together(rounds: readonly Round[]): Round {
  const perSecond = sum(rounds.map((round) => round.perSecond));
  const mean = (name: string) => sum(rounds.map((round) => (round[name] ?? NaN) * round.perSecond)) / perSecond;
  const costs = ["nodesCpuMs", "workerCpuMs", "requests", "entries", "syncs"];
  return { perSecond, ...Object.fromEntries(costs.map((name) => [name, mean(name)])) };
}
