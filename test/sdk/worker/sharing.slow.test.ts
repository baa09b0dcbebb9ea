/**
 * Four workers share a burst of runs.
 */
import { expect, test } from "vitest";
import { workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const burst = Array.from({ length: 100 }, (_, n) => n);

/** @returns how many steps each worker has executed */
async function sharesOf(begin: (job: ReturnType<typeof jobOf>) => Promise<unknown>): Promise<number[]> {
  const counts = [0, 0, 0, 0];
  for (const n of counts.keys()) cluster.worker({ workflows: [jobOf(() => counts[n]!++)], name: `w${n}`, linger: 0 });
  await cluster.advance("1m");
  await begin(jobOf(() => 0));
  await cluster.advance("1m");
  expect(counts.reduce((sum, count) => sum + count)).toBe(burst.length);
  return counts;
}

function jobOf(count: () => number) {
  return workflow("job", { version: 1 }, async (p: RunContext, sleepMs: number) => {
    if (sleepMs > 0) await p.sleep(sleepMs);
    await p.step("count", count);
  });
}

test("runs that start one after the other", async () => {
  const shares = await sharesOf(async (job) => {
    for (const _ of burst) await cluster.client.start(job, 0);
  });
  expect(Math.min(...shares)).toBeGreaterThanOrEqual(20);
});

test("runs that start faster than the workers poll", async () => {
  const shares = await sharesOf((job) => Promise.all(burst.map(() => cluster.client.start(job, 0))));
  expect(Math.min(...shares)).toBeGreaterThanOrEqual(12);
  expect(Math.max(...shares)).toBeLessThanOrEqual(40);
});

test("the children of one commit", async () => {
  const shares = await sharesOf(async (job) => {
    const parent = workflow("parent", { version: 1 }, (p) => Promise.all(burst.map(() => p.call(job, 0))));
    cluster.worker({ workflows: [parent] });
    await cluster.client.start(parent, null);
  });
  expect(shares).toEqual([25, 25, 25, 25]);
});

test("runs whose timers are due at once", async () => {
  const shares = await sharesOf((job) => Promise.all(burst.map(() => cluster.client.start(job, 10_000))));
  expect(shares).toEqual([25, 25, 25, 25]);
});

test("the children of one commit, right after the start of workers with several names", async () => {
  const counts = [0, 0, 0, 0];
  const parent = workflow("parent", { version: 1 }, (p) =>
    Promise.all(
      burst.map(() =>
        p.call(
          jobOf(() => 0),
          0,
        ),
      ),
    ),
  );
  for (const n of counts.keys()) cluster.worker({ workflows: [parent, jobOf(() => counts[n]!++)], name: `w${n}` });
  await cluster.untilQuiescent();
  await (await cluster.client.start(parent, null)).result();
  expect(Math.min(...counts)).toBeGreaterThanOrEqual(12);
  expect(Math.max(...counts)).toBeLessThanOrEqual(40);
});
