/** Limits keep their rules while an operator pauses, stops, repairs and deletes runs. */
import { expect, test } from "vitest";
import { Failure, workflow, type Keyed } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

interface Job {
  readonly tenant?: string;
  readonly seconds?: number;
  readonly fails?: boolean;
}

/** Serves the workflow `report` with these limits. `begun` lists the keys of its runs in the order of their first steps. */
async function serve(limits: { concurrency?: Keyed<Job, number>[]; rate?: Keyed<Job, string>[] }) {
  const outside = { isDown: true, begun: [] as string[] };
  const report = workflow("report", { version: 1, ...limits }, async (p, { seconds = 30, fails }: Job) => {
    await p.step("begin", () => outside.begun.push(p.info.key));
    await p.step("charge", () => (fails && outside.isDown ? Promise.reject(new Failure("declined")) : null));
    await p.sleep(`${seconds}s`);
  });
  const order = workflow("order", { version: 1, concurrency: 1 }, async (p, job: Job) => {
    await p.call(report, job, { id: p.info.key });
  });
  quietWorker({ workflows: [report, order] });
  await cluster.advance("9s");
  const start = async (id: string, job: Job = {}, priority?: number) => {
    const run = await cluster.client.start(report, job, { id, priority });
    await cluster.advance(10);
    return run;
  };
  return { outside, start, report, order };
}

const statusOf = async (id: string) => (await cluster.client.run(id).get()).Status;

test.for(["drop", "replace"] as const)("a retry waits at a full limit with %s, and ends no other run", async (full) => {
  const { outside, start } = await serve({ concurrency: [{ limit: 1, full }] });
  const failed = await start("1", { fails: true });
  await start("2");
  outside.isDown = false;
  await failed.retry();
  await cluster.advance("5m");
  expect([await statusOf("report/1"), await statusOf("report/2")]).toEqual(["completed", "completed"]);
});

test.for(["drop", "replace"] as const)("a stopped limit with %s ends no run", async (full) => {
  const { start } = await serve({ concurrency: [{ limit: 1, full }] });
  await start("1", { seconds: 600 });
  await cluster.client.setLimit("report", { concurrency: 0 });
  await start("2");
  await cluster.advance("1m");
  expect([await statusOf("report/1"), await statusOf("report/2")]).toEqual(["waiting", "waiting"]);
});

test("a high rate with drop lets a burst below its value pass", async () => {
  const { outside, report } = await serve({ rate: [{ limit: "101/600s", full: "drop" }] });
  await Promise.all(Array.from({ length: 52 }, () => cluster.client.start(report, {})));
  await cluster.advance("20m");
  expect(outside.begun).toHaveLength(52);
});

test("a priority counts at each of two limits", async () => {
  const { outside, start } = await serve({
    concurrency: [{ limit: 1, key: (job) => job.tenant ?? "a" }, { limit: 1 }],
  });
  await start("1", { tenant: "b", seconds: 5 });
  await start("2");
  await start("3", {}, 100);
  await cluster.advance("5m");
  expect(outside.begun).toEqual(["1", "3", "2"]);
});

test("a paused run that has not begun takes no place", async () => {
  const { outside, start } = await serve({ concurrency: [{ limit: 1 }] });
  await start("1", { seconds: 1 });
  await start("2");
  await cluster.client.pauseState("report/2");
  await start("3");
  await cluster.advance("15s");
  expect(outside.begun).toEqual(["1", "3"]);
});

test("a caller ends when its child is deleted, also while its retry waits at a limit", async () => {
  const { outside, order } = await serve({});
  const retried = await cluster.client.start(order, { fails: true }, { id: "1" });
  await cluster.advance("15s");
  await cluster.client.start(order, {}, { id: "2" });
  await cluster.advance("1s");
  outside.isDown = false;
  await retried.retry();
  for (const id of ["report/1", "report/2"]) await cluster.client.deleteState(id, { force: true });
  await cluster.advance("5m");
  const { Runs } = await cluster.client.listRuns({ type: "order", status: "open" });
  expect(Runs).toEqual([]);
});
