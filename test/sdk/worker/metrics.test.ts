/**
 * Metrics of workers, read by prom-client.
 */
import { Registry } from "prom-client";
import { expect, test } from "vitest";
import { Failure, workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const order = workflow("order", { version: 1 }, async (p, total: number) => {
  await p.step("charge", ({ attempt }) => {
    if (attempt === 1) throw new Error("busy");
  });
  if (total === 0) throw new Failure("nothing to pay");
  if (total < 0) throw new TypeError("bug");
});

/** The lines of `names`, without help. */
async function read(register: Registry, ...names: readonly string[]): Promise<string[]> {
  const lines = (await register.metrics()).split("\n");
  return lines.filter((line) => names.some((name) => line.startsWith(name))).sort();
}

test("count what becomes of runs and steps, for all workers of a register", async () => {
  const register = new Registry();
  const options = { workflows: [order], metrics: register, warn: () => undefined, linger: 0 };
  const first = cluster.worker({ ...options, concurrency: 5 });
  cluster.worker(options);
  for (const total of [3, 0, -1]) await cluster.client.start(order, total, { id: `${total}` });
  await cluster.advance("1m");
  expect(await read(register, "slct_worker_runs", "slct_worker_step_seconds_count", "slct_worker_slots")).toEqual([
    'slct_worker_runs_total{workflow="order",result="done"} 1',
    'slct_worker_runs_total{workflow="order",result="failed"} 1',
    'slct_worker_runs_total{workflow="order",result="paused"} 1',
    "slct_worker_slots 105",
    'slct_worker_step_seconds_count{workflow="order",step="charge",result="done"} 3',
    'slct_worker_step_seconds_count{workflow="order",step="charge",result="retried"} 3',
  ]);
  expect(
    await read(register, 'slct_worker_step_seconds_bucket{workflow="order",step="charge",result="done",le="+Inf"}'),
  ).toEqual([expect.stringMatching(/ 3$/)]);
  expect(await read(register, 'slct_worker_polls_total{result="work"}')).toHaveLength(1);
  const stopped = first.stop();
  await cluster.advance("1m");
  await stopped;
  expect(await read(register, "slct_worker_slots", "slct_worker_running")).toEqual([
    "slct_worker_running 0",
    "slct_worker_slots 100",
  ]);
});

test("have at most a thousand combinations of labels, and also the OpenMetrics format", async () => {
  const register = new Registry();
  const naming = workflow("naming", { version: 1 }, async (p) => {
    await Promise.all(Array.from({ length: 1100 }, (_, n) => p.step(`mail ${n}`, () => n)));
  });
  cluster.worker({ workflows: [naming], metrics: register });

  await (await cluster.client.start(naming, null)).result();
  const steps = await read(register, "slct_worker_step_seconds_count");
  expect(steps).toHaveLength(1001);
  expect(steps).toContain('slct_worker_step_seconds_count{workflow="other",step="other",result="done"} 100');
  register.setContentType(Registry.OPENMETRICS_CONTENT_TYPE as never);
  expect(await read(register, "slct_worker_runs")).toEqual([
    'slct_worker_runs_total{workflow="naming",result="done"} 1',
  ]);
});
