/**
 * Workers with fewer slots than names: work begins when there is a slot, whatever its name.
 */
import { expect, test } from "vitest";
import { workflow, type RunContext } from "../../../sdk/sdk.ts";
import { startWorker, work } from "../../runs/fixture.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const named = (count: number, run: (p: RunContext, n: number) => PromiseLike<unknown>) =>
  Array.from({ length: count }, (_, n) => workflow<null, unknown>(`name-${n}`, { version: 1 }, (p) => run(p, n)));

test("W22 an idle worker begins at once", async () => {
  const workflows = named(10, (_, n) => Promise.resolve(n));
  cluster.worker({ workflows, concurrency: 2 });
  const begin = cluster.time.now();
  for (const [n, one] of workflows.entries()) expect(await (await cluster.client.start(one, null)).result()).toBe(n);
  expect(cluster.time.now()).toBe(begin);
});

test("one busy name does not starve the others", async () => {
  const ran: number[] = [];
  const workflows = named(5, (p, n) => p.step("count", () => void ran.push(n)));
  const starts = [];
  for (const [n, one] of workflows.entries())
    for (let count = n === 0 ? 30 : 1; count > 0; count--) starts.push(await cluster.client.start(one, null));
  cluster.worker({ workflows, concurrency: 1 });
  await Promise.all(starts.map((one) => one.result()));
  expect(ran.length).toBe(starts.length);
  expect(ran.slice(0, 10)).toEqual(expect.arrayContaining([1, 2, 3, 4]));
});

test("what comes while all slots are taken goes to another worker, or waits without losing an attempt", async () => {
  const ends: (() => void)[] = [];
  const workflows = named(3, (p) =>
    p.step("slow", () => new Promise<void>((end) => ends.push(end))).then(() => p.info),
  );
  const workers = [0, 1].map(() => cluster.worker({ workflows, concurrency: 1 }));
  const results = [];
  for (const [n, one] of workflows.entries()) {
    results.push((await cluster.client.start(one, null)).result());
    await until(() => ends.length === Math.min(n + 1, workers.length));
  }
  expect(workers.map(({ running }) => running)).toEqual([1, 1]);
  ends[0]?.();
  await until(() => ends.length === 3);
  for (const end of ends) end();
  expect(await Promise.all(results)).toEqual(results.map(() => expect.objectContaining({ attempt: 1 }) as unknown));
});

test("names with a backlog keep the order of their runs, and no more steps execute than there are slots", async () => {
  const begun: string[][] = [[], [], []];
  const steps = { now: 0, most: 0 };
  const workflows = named(3, (p, n) =>
    p.step("slow", async () => {
      begun[n]?.push(p.info.id);
      steps.most = Math.max(steps.most, ++steps.now);
      await work(5000);
      steps.now -= 1;
    }),
  );
  const runs = [];
  for (const one of workflows)
    for (let n = 10; n < 30; n++) runs.push(await cluster.client.start(one, null, { id: String(n) }));
  startWorker({ workflows, concurrency: 6 });
  await cluster.complete(Promise.all(runs.map((run) => run.result())));
  // The first poll of a name holds no slot, so its run may be released.
  const later = (ids: string[]) => ids.filter((id) => !id.endsWith("/10"));
  expect([later(begun.flat()), steps.most]).toEqual([later(runs.map(({ id }) => id)), 6]);
});
