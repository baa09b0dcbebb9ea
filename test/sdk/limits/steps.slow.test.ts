/** Steps with limits finish while their workers crash. They keep to their limits, and leave no permit behind. */
import { expect, onTestFinished, test } from "vitest";
import { workflow, type StepContext } from "../../../sdk/sdk.ts";
import { chanceOf } from "../../../src/testing/plan.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { seedsFrom } from "../../seeds.ts";

const seeds = seedsFrom(1, Number(process.env["SEEDS"] ?? 10));
const limits = { concurrency: 2, rate: "3/10s" } as const;

test.for(seeds)("seed %i", async (seed) => {
  const cluster = createTestCluster({ seed, attemptsMax: 1000 });
  onTestFinished(() => cluster.close());
  const chance = chanceOf(seed, "steps");
  const starts = new Map<string, number>();
  const running = new Set<string>();
  let runningMax = 0;
  const ask = async ({ idempotencyKey, attempt }: StepContext) => {
    if (!starts.has(idempotencyKey)) starts.set(idempotencyKey, cluster.time.now());
    runningMax = Math.max(runningMax, running.add(idempotencyKey).size);
    await new Promise(setImmediate);
    running.delete(idempotencyKey);
    if (attempt === 1 && chance.next() < 0.3) throw new Error("down");
  };
  const job = workflow("job", { version: 1 }, async (p) => {
    await p.map([1, 2, 3], (_, p) => p.step("ask", ask, limits));
    await Promise.all([p.step("ask", ask, limits), p.step("ask", ask, limits), p.step("other", () => null)]);
    await p.loop(0, async (n, p) => (await p.step("ask", ask, limits), n < 1 ? n + 1 : p.done()));
    await p.sleep("30d");
  });
  const newWorker = () => cluster.worker({ workflows: [job], cached: seed % 2 ? 0 : 10, warn: () => undefined });
  const workers = new Set([newWorker(), newWorker()]);
  cluster.onRequest = ({ method, worker }) => {
    if (!worker || method === "GET" || chance.next() > 0.1 || !workers.delete(worker)) return undefined;
    workers.add(newWorker());
    if (chance.next() < 0.5) return "kill";
    worker.kill();
    return "drop";
  };
  const runs = await Promise.all([1, 2, 3].map(() => cluster.client.start(job, null)));
  await cluster.advance("2h");

  expect([starts.size, runningMax]).toEqual([21, 2]);
  const times = [...starts.values()];
  for (const at of times) expect(times.filter((one) => one >= at && one < at + 10_000).length).toBeLessThanOrEqual(3);
  for (const { id } of runs) {
    const { Status, Places, Selects } = await cluster.client.getState(id);
    expect([Status, Places, Selects.filter(({ ID }) => ID.startsWith("take."))]).toEqual(["waiting", undefined, []]);
  }
});
