/**
 * The guard against a workflow that becomes more expensive. It counts what each workload of the benchmark costs, on a
 * cluster in memory, so the figures do not depend on the machine. Lower a budget when a change has lowered its count.
 */
import { expect, onTestFinished, test } from "vitest";
import { createTestCluster } from "../../src/testing/testing.ts";
import { workflows } from "../../tools/bench/workflows/definitions.ts";
import { programsOf } from "../../tools/bench/workflows/slct-engine.ts";
import { workflowLoads } from "../../tools/bench/workflows/workloads.ts";
import { benchBudgets } from "../../tools/meter/budgets.ts";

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
    const bound = benchBudgets[load.label]?.[at] ?? 0;
    expect.soft(counts[at], name).toBeLessThanOrEqual(bound);
    expect.soft(counts[at], name).toBeGreaterThan(0.8 * bound);
  }
});
