/** What limits cost, and the arithmetic of rates. */
import { expect, test } from "vitest";
import { fitsAt, recent, withStart } from "../../../select/limits/starts.ts";
import { workflow, type Limits } from "../../../sdk/sdk.ts";
import { chanceOf } from "../../../src/testing/plan.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

/** @returns the bodies of the writes that workers make from now on */
function writes(): string[] {
  const bodies: string[] = [];
  cluster.onRequest = ({ method, body = "", worker }) => void (worker && method !== "GET" && bodies.push(body));
  return bodies;
}

async function sleepers(limits: Limits<number>, count: number) {
  const job = workflow<number>("job", { version: 1, ...limits }, (p) => p.sleep("1 day"));
  quietWorker({ workflows: [job] });
  for (let n = 0; n < count; n++) await cluster.client.start(job, n);
  await cluster.advance("1s");
  return job;
}

test("keys whose runs sleep make no writes", async () => {
  await sleepers({ concurrency: { key: (n) => n, limit: 1 }, rate: { key: (n) => n, limit: "1/2h" } }, 5);
  const bodies = writes();
  await cluster.advance("1h");
  expect(bodies).toEqual([]);
});

test("a run costs no more beside 60 holders than beside 1", async () => {
  const job = await sleepers({ concurrency: 100 }, 1);
  const costOf = async (count: number) => {
    const bodies = writes();
    for (let n = 0; n < count; n++) await cluster.client.start(job, n);
    await cluster.advance("1s");
    return bodies.join("").length;
  };
  const [first, , last] = [await costOf(1), await costOf(58), await costOf(1)];
  expect(last).toBeLessThan(first * 1.1);
});

test.for([1, 2, 3, 4, 5])("a rate holds in every period, and wastes little of it: seed %i", (seed) => {
  const chance = chanceOf(seed, "rate");
  const [count, periodMs] = [1000, 60_000];
  let counted: ReturnType<typeof withStart> = [];
  const starts: [number, number][] = [];
  for (let at = 0; at < 20 * periodMs;) {
    const weight = 1 + Math.floor(chance.next() * 20);
    at = fitsAt(
      { count, periodMs },
      { used: 0, starts: counted },
      { weight, nowMs: at + Math.floor(chance.next() * 400) },
    );
    starts.push([at, weight]);
    counted = withStart(recent(counted, { count, periodMs }, at), [at, weight]);
  }
  const sumOf = (from: number, to: number) =>
    starts.reduce((sum, [at, weight]) => sum + (from <= at && at < to ? weight : 0), 0);
  expect(Math.max(...starts.map(([at]) => sumOf(at, at + periodMs)))).toBeLessThanOrEqual(count);
  expect(sumOf(0, 20 * periodMs)).toBeGreaterThan(0.9 * 20 * count);
});

test.for<[Limits<number>, string]>([
  [{ rate: { limit: "1/s", full: "replace" } }, "only a concurrency"],
  [{ concurrency: { limit: 1, full: "replace", weight: (n) => n } }, "without a weight"],
  [{ rate: { limit: "1/s", attempts: true } }, "of an activity"],
  [
    {
      concurrency: [
        { name: "x", limit: 1 },
        { key: "x", limit: 2 },
      ],
    },
    "twice",
  ],
])("%j is refused", ([limits, text]) => {
  expect(() => workflow<number>("job", { version: 1, ...limits }, (p) => p.sleep(1))).toThrow(text);
});
