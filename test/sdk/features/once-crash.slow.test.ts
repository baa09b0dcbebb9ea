/**
 * Deployments, crashes, retries, cancellations and a schedule at random, with a count of what really happens outside.
 * `ONCE_SEEDS` sets how many seeds run.
 */
import { env } from "node:process";
import { expect, test } from "vitest";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { activity, Failure, implement, workflow, type RunContext, type StepContext } from "../../../sdk/sdk.ts";
import { chanceOf } from "../../../src/testing/plan.ts";
import { seedsFrom } from "../../seeds.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: "app", attemptsMax: 100 });

const once = { retry: { attempts: 1 } };
const order = ["coupon", "reserve", "charge", "notify", "ship"];
const everyMs = 10_000;
const rounds = 50;
const seeds = seedsFrom(1, Number(env["ONCE_SEEDS"] ?? 3));

/** Unlike `advance`, it does not wait for steps: they take virtual time here. */
async function pass(ms: number): Promise<void> {
  const { time } = cluster;
  for (const end = time.now() + ms; ;) {
    for (let turn = 0; turn < 40; turn++) await new Promise(setImmediate);
    const next = Math.min(time.nextMs ?? end, end);
    if (!time.step(next) && !time.endPoll() && next === end) return;
  }
}

function shop(below: (end: number) => number) {
  const begun = new Map<string, { readonly name: string; readonly attempt: number }[]>();
  const mended = new Set<string>();
  async function act(id: string, name: string, { attempt }: StepContext) {
    const before = begun.get(id) ?? [];
    begun.set(id, [...before, { name, attempt }]);
    await new Promise<void>((resolve) => cluster.time.after(below(4) * 700, resolve));
    if (name === "reserve" && below(4) === 0) throw new Error("busy");
    if ((name === "coupon" || name === "ship") && !mended.has(id)) throw new Failure("not found", { code: name });
  }
  const step = (p: RunContext, id: string, name: string, options = {}) =>
    p.step(name, (context) => act(id, name, context), options);
  const notify = activity<string>("mail", "notify", once);
  const shipping = workflow("shipping", { version: 1 }, (p, id: string) => step(p, id, "ship"));
  const main = workflow<number>("order", { version: 1 }, async (p) => {
    const { id } = p.info;
    await step(p, id, "coupon").catch((error: Failure) => {
      if (error.code !== "coupon") throw error;
    });
    await step(p, id, "reserve");
    await Promise.all([step(p, id, "charge", once), p.go((p) => p.sleep("500ms").then(() => p.sleep("500ms")))]);
    await p.call(notify, id);
    await p.call(shipping, id);
  });
  const activities = [implement(notify, (id, context) => act(id, "notify", context))];
  return { begun, mended, main, code: { workflows: [main, shipping, ...scheduler.workflows], activities } };
}

test.for(seeds)("seed %i", async (seed) => {
  const random = chanceOf(seed, "operator");
  const below = (end: number) => Math.floor(random.next() * end);
  const { client, time } = cluster;
  const { begun, mended, main, code } = shop(below);
  const startWorker = () => quietWorker({ ...code, cached: below(2) * 100, grace: below(2) * 1000, lease: "3s" });
  const calls: Promise<unknown>[] = [];
  const plan = (deployment: number) =>
    calls.push(schedules(client).set("orders", main, deployment, { every: everyMs, overlap: "allow", missed: "all" }));
  const list = async () => (await client.listStates({ type: "order", limit: 1000 })).States;
  const retryShipping = async () => {
    for (const { ID, Status } of await list()) {
      const error =
        Status === "failed" &&
        (await client
          .run(ID)
          .result()
          .catch((error: Failure) => error.code));
      if (error === "ship" && mended.add(ID)) await client.run(ID).retry();
    }
  };

  let worker = startWorker();
  const beganMs = time.now();
  plan(0);
  await pass(100);
  for (let round = 1; round <= rounds; round++) {
    const action = below(8);
    if (action <= 1) await client.start(main, 0, { id: `by-hand-${round}` });
    if (action === 2) await retryShipping();
    if (action === 3) await client.run([...begun.keys()].at(-1 - below(3)) ?? "order/none").cancel();
    if (action === 4) worker.kill();
    if (action === 5 || action === 6) calls.push(worker.stop());
    if (action >= 4 && action <= 6) {
      await pass(below(3000));
      worker = startWorker();
      plan(round);
    }
    await pass(below(3000));
  }
  await pass(2 * everyMs - ((time.now() - beganMs) % everyMs) + 5000);
  const due = Math.floor((time.now() - beganMs) / everyMs);
  calls.push(schedules(client).remove("orders"));
  await pass(30_000);
  await retryShipping();
  await pass(10_000);
  await Promise.all(calls);

  const runs = await list();
  expect(runs.filter(({ ID }) => !ID.includes("by-hand"))).toHaveLength(due);
  expect(runs.filter(({ Status }) => Status !== "done" && Status !== "failed")).toEqual([]);
  expect(mended.size).toBeGreaterThan(0);
  for (const [id, attempts] of begun) {
    const names = attempts.map(({ name }) => name);
    // A step begins only when the result of the one before it is stored.
    expect(names, id).toEqual(names.toSorted((a, b) => order.indexOf(a) - order.indexOf(b)));
    for (const name of ["charge", "notify"]) expect(names.indexOf(name), id).toBe(names.lastIndexOf(name));
    const reserves = attempts.filter(({ name }) => name === "reserve").map(({ attempt }) => attempt);
    expect(reserves, id).toEqual([...new Set(reserves)].sort((a, b) => a - b));
  }
});
