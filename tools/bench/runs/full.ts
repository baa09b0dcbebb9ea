/**
 * A cluster that keeps many runs, while retention deletes as many as start: its rate beside that of an empty one, its
 * memory and its disk, and the times for a restart and for a new member.
 *
 * The empty cluster is measured before and after, because the speed of the machine drifts.
 */
import { join } from "node:path";
import type { Found } from "../figures.js";
import { sum } from "../load/statistics.js";
import { usageOf } from "../load/usage.js";
import type { BenchOptions } from "../options.js";
import { SlctCluster } from "../slct.js";
import { measureRound, repeat, type Round } from "../workflows/round.js";
import { openSlct, type SlctEngine } from "../workflows/slct-engine.js";
import { nodesText, oneStep } from "../workflows/workloads.js";

/** For a restart, and for a new member. */
const readyMsMax = 3_600_000;

export async function full(dir: string, options: BenchOptions, found: Found): Promise<void> {
  for (const nodes of options.nodes) {
    const open = (name: string) => SlctCluster.open({ dir: join(dir, `${name}-${nodes}`), nodes });
    const ofEmpty = async (name: string) => using(await open(name), (cluster) => measure(cluster, options));
    const before = await ofEmpty("before");
    const { round, ...figures } = await using(await open("full"), (cluster) => fillAndMeasure(cluster, options));
    const after = await ofEmpty("after");
    const emptyPerSecond = [before.perSecond, after.perSecond];
    found(`${options.count} kept runs, ${nodesText(nodes)}`, {
      perSecond: round.perSecond,
      ratio: round.perSecond / (sum(emptyPerSecond) / 2),
      emptyPerSecond,
      p99Ms: round["p99Ms"] ?? NaN,
      emptyP99Ms: [before, after].map((one) => one["p99Ms"] ?? NaN),
      ...figures,
    });
  }
}

async function fillAndMeasure(cluster: SlctCluster, options: BenchOptions) {
  const beganMs = Date.now();
  let left = options.count;
  await withWorker(cluster, (engine) =>
    repeat(engine, options.connections[0] ?? 64, async () => {
      if (left-- > 0) await oneStep.run(engine);
      return left > 0;
    }),
  );
  // From now on the oldest runs expire at the rate at which they were started.
  const restartMs = await timeOf(() =>
    cluster.restartAll(["--retention-ms", String(Date.now() - beganMs)], readyMsMax),
  );
  const round = await measure(cluster, options);
  return {
    round,
    restartMs,
    keptRuns: Math.min(...(await cluster.metrics('slct_states{status="done"}'))),
    ownMiB: cluster.pids.map((pid) => usageOf(pid).ownMiB),
    diskMb: cluster.disk().map((bytes) => bytes / 1e6),
    catchUpMs: await timeOf(() => cluster.addMember(readyMsMax)),
  };
}

function measure(cluster: SlctCluster, { warmupSeconds, seconds, connections }: BenchOptions): Promise<Round> {
  return withWorker(cluster, async (engine) => {
    const round = (seconds: number) => measureRound(engine, oneStep, { seconds, connections: connections[0] ?? 64 });
    await round(warmupSeconds);
    return round(seconds);
  });
}

async function withWorker<T>(cluster: SlctCluster, use: (engine: SlctEngine) => Promise<T>): Promise<T> {
  return using(await openSlct(cluster), use);
}

function using<S extends { stop(): Promise<void> }, T>(subject: S, use: (subject: S) => Promise<T>): Promise<T> {
  return use(subject).finally(() => subject.stop());
}

async function timeOf(work: () => Promise<void>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}
