/** The rate of orders in each of the first seconds of a new node and of a new worker, as a share of the warm rate. */
import type { Found } from "../figures.js";
import { median, rangeOf, sum } from "../load/statistics.js";
import type { BenchOptions } from "../options.js";
import type { SlctCluster } from "../slct.js";
import type { Engine } from "../workflows/engine.js";
import { measureRound } from "../workflows/round.js";
import { openSlct } from "../workflows/slct-engine.js";
import { oneStep, orders, type Run } from "../workflows/workloads.js";

export async function cold(
  cluster: SlctCluster,
  { count, rounds, warmupSeconds }: BenchOptions,
  found: Found,
): Promise<void> {
  let engine = await openSlct(cluster);
  const replacements = {
    node: async () => {
      await cluster.stop();
      await cluster.restartAll([], 60_000);
    },
    worker: async () => {
      await engine.stop();
      engine = await openSlct(cluster);
    },
  };
  const warmRate = async () => median((await ratesOf(engine, warmupSeconds)).slice(warmupSeconds / 2));
  try {
    await warmRate();
    let before = await warmRate();
    for (const [name, replace] of Object.entries(replacements)) {
      const series: number[][] = [];
      while (series.length < rounds) {
        await replace();
        // The worker may still wait before it tries the new node.
        await oneStep.run(engine);
        const rates = await ratesOf(engine, count);
        const after = await warmRate();
        series.push(rates.map((rate) => (2 * rate) / (before + after)));
        before = after;
      }
      const lost = series.map((shares) => shares.length - sum(shares));
      const shares = series[0]?.map((_, second) => median(series.map((one) => one[second] ?? NaN))) ?? [];
      found(`cold ${name}`, { warmPerSecond: before, lostSeconds: median(lost), range: rangeOf(lost), shares });
    }
  } finally {
    await engine.stop();
  }
}

/** Runs end in waves, so each counts in every second by the share of its time that it has spent there. */
async function ratesOf(engine: Engine, seconds: number): Promise<number[]> {
  const rates = Array.from({ length: Math.ceil(seconds) }, () => 0);
  const beganMs = performance.now();
  const run: Run = async (programs) => {
    const from = (performance.now() - beganMs) / 1000;
    await orders.run(programs);
    const to = (performance.now() - beganMs) / 1000;
    for (const [second, rate] of rates.entries())
      rates[second] = rate + Math.max(0, Math.min(to, second + 1) - Math.max(from, second)) / (to - from);
  };
  await measureRound({ ...engine, nodePids: [] }, { ...orders, run }, { seconds: rates.length, connections: 1 });
  return rates;
}
