/**
 * The guard against a workflow that becomes more expensive. It counts what each workload of the benchmark costs, on a
 * cluster in memory, so the figures do not depend on the machine. Lower a bound when a change has lowered its count.
 */
import { expect, onTestFinished, test } from "vitest";
import { createTestCluster } from "../../../src/testing/testing.js";
import { workflows } from "../../../tools/bench/workflows/definitions.js";
import { programsOf } from "../../../tools/bench/workflows/slct-engine.js";
import { workflowLoads } from "../../../tools/bench/workflows/workloads.js";

/** For each unit of one run: the requests of client and worker, the entries of the log, and the bytes of the requests. */
const bounds: Readonly<Record<string, readonly [requests: number, entries: number, bytes: number]>> = {
  W1: [4, 3, 800],
  W2: [1.3, 1.2, 980],
  W3: [1.3, 1.2, 980],
  W4: [7, 6, 1440],
  W5: [1.2, 1.2, 1830],
  W6: [1.05, 1.05, 600],
  W7: [3.1, 3.1, 6250],
  W8: [0.004, 0.003, 120],
  W9: [4.7, 3.7, 880],
  W10: [1.3, 1.2, 17_000],
  W11: [7, 6, 8700],
  W12: [1.25, 2.15, 1420],
  W13: [6.4, 5.2, 4300],
};

test.each(workflowLoads)("$label $name", async (load) => {
  const [run, unitsPerRun] = load.warmup ? [load.warmup, load.unitsPerRun / 10] : [load.run, load.unitsPerRun];
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  cluster.worker({ workflows });
  const programs = programsOf(client);
  // The first run of a workflow also tells the worker which step comes first.
  await cluster.complete(run(programs));
  await cluster.untilQuiescent();
  const indexNow = async () => (await client.listStates({ limit: 1 }), client.index);
  const indexBefore = await indexNow();
  let [requests, bytes] = [0, 0];
  cluster.onRequest = ({ body = "" }) => void ([requests, bytes] = [requests + 1, bytes + body.length]);
  await cluster.complete(run(programs));
  await cluster.untilQuiescent();
  const counts = [requests, (await indexNow()) - indexBefore, bytes].map((count) => count / unitsPerRun);
  for (const [at, name] of ["requests", "entries", "bytes"].entries()) {
    const bound = bounds[load.label]?.[at] ?? 0;
    expect.soft(counts[at], name).toBeLessThanOrEqual(bound);
    expect.soft(counts[at], name).toBeGreaterThan(0.8 * bound);
  }
});
