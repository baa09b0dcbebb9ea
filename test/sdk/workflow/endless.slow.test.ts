/**
 * A run that goes on for years stays small: what is stored of it does not depend on how long it has run.
 * `LOOP_ITERATIONS` sets the length of the run, a multiple of 100.
 */
import { env } from "node:process";
import { expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

const iterations = Number(env["LOOP_ITERATIONS"] ?? 3000);
/** A pause after this many. */
const perDay = 100;
const dataBytesMax = 4096;

/** Bills again and again, remembers the last ten receipts. */
const subscription = workflow("subscription", { version: 1 }, async (p) => {
  const first = { count: 0, total: 0, receipts: [] as string[] };
  return p.loop(first, async ({ count, total, receipts }, p) => {
    if (count === iterations) return p.done({ total, receipts });
    if (count % perDay === 0) await p.sleep("1 day");
    const receipt = await p.step("bill", ({ idempotencyKey }) => idempotencyKey);
    p.vars["count"] = count;
    return { count: count + 1, total: total + 30, receipts: [...receipts, receipt].slice(-10) };
  });
});

test(`${iterations} iterations of a loop, and Data stays below 4 KB at every commit`, async () => {
  const cluster = createTestCluster();
  let [commits, largest] = [0, 0];
  cluster.onRequest = ({ method, body = "" }) => {
    if (method !== "PATCH") return undefined;
    const { Data } = JSON.parse(body) as { readonly Data: unknown };
    commits += 1;
    largest = Math.max(largest, Buffer.byteLength(JSON.stringify(Data)));
    return undefined;
  };
  let moves = 0;
  const step = cluster.time.step.bind(cluster.time);
  cluster.time.step = (toMs) => {
    moves += 1;
    return step(toMs);
  };
  cluster.worker({ workflows: [subscription] });
  const started = await cluster.client.start(subscription, null);
  await cluster.advance(`${iterations / perDay} days`);
  const { total, receipts } = await started.result({ wait: 0 });
  await cluster.close();
  console.log(`${iterations} iterations, ${commits} commits, Data at most ${largest} bytes, ${moves} moves of time`);
  expect(total).toBe(30 * iterations);
  expect(new Set(receipts).size).toBe(10);
  expect(commits).toBeGreaterThan(iterations);
  expect(largest).toBeLessThan(dataBytesMax);
  // A worker that holds on to the run for a moment does not look at it all day long.
  expect(moves).toBeLessThan((10 * iterations) / perDay);
});
