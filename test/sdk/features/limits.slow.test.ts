/** Limits across workers, and limits of time. */
import { expect, test } from "vitest";
import type { Failure } from "../../../sdk/sdk.ts";
import { cluster, failureOf, listOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";
import { jobWith, zero } from "./job.ts";

useTestCluster();

type Job = ReturnType<typeof jobWith>;

async function startAll(job: Job, inputs: readonly string[]): Promise<string[]> {
  quietWorker({ workflows: [job] });
  cluster.worker({ workflows: [job], warn: () => undefined });
  const ids = [];
  for (const input of inputs) {
    ids.push((await cluster.client.start(job, input)).id);
    await cluster.untilQuiescent();
  }
  return ids;
}
const results = (ids: readonly string[]) =>
  cluster.complete(Promise.all(ids.map((id) => cluster.client.run(id).result())));
const key = (input: string) => input;

test.for<[string, Parameters<typeof jobWith>[0], number[]]>([
  ["concurrency", { concurrency: 2 }, [0, 0, 60, 60, 120]],
  ["concurrency by key", { concurrency: { key, limit: 1 } }, [0, 60, 120, 0, 60]],
  ["rate", { rate: "2/s" }, [0, 0, 1, 1, 2]],
  ["rate by key", { rate: { key, limit: "1/10m" } }, [0, 600, 1200, 0, 600]],
  ["both", { concurrency: 3, rate: "1/10s" }, [0, 10, 20, 60, 70]],
])("%s; afterwards only its rules wait", async ([, limits, expected]) => {
  const long = "租户 /\n".repeat(50);
  expect(await results(await startAll(jobWith(limits), ["a", "a", "a", long, long]))).toEqual(expected);
  await cluster.advance("1h");
  expect(await listOf(cluster.client.states({ prefix: "slct.limit/", status: "waiting" }))).toMatchObject(
    Object.keys(limits).map((kind) => ({ ID: expect.stringContaining(`/~rule/${kind}/`) as unknown })),
  );
});

const weight = (input: string) => Number(input);

test.for<[string, Parameters<typeof jobWith>[0], string[], (number | string)[]]>([
  [
    "weights keep their order",
    { concurrency: { limit: 10, weight } },
    ["6", "6", "1", "25", "1"],
    [0, 60, 60, 120, 180],
  ],
  ["drop by weight", { concurrency: { limit: 10, weight, full: "drop" } }, ["6", "6", "3"], [0, "cancelled", 0]],
  ["drop at a rate", { rate: { limit: "2/m", full: "drop" } }, ["a", "b", "c"], [0, 0, "cancelled"]],
  ["replace the oldest", { concurrency: { limit: 2, full: "replace" } }, ["a", "b", "c"], ["cancelled", 0, 0]],
  ["two rates", { rate: ["2/s", "3/m"] }, ["a", "b", "c", "d"], [0, 0, 1, 60]],
  ["the key `all`", { concurrency: [{ key, limit: 1 }, 5] }, ["all", "all", "b"], [0, 60, 0]],
])("%s", async ([, limits, inputs, expected]) => {
  const ends = (await startAll(jobWith(limits), inputs)).map((id) =>
    cluster.client
      .run(id)
      .result()
      .catch((error: Failure) => error.code),
  );
  expect(await cluster.complete(Promise.all(ends))).toEqual(expected);
});

test("each priority has its turn", async () => {
  const job = jobWith({ concurrency: 1, rate: "9/s" });
  const ids = await startAll(job, ["a"]);
  for (const priority of [-5, 0, 3, 1000]) ids.push((await cluster.client.start(job, "", { priority })).id);
  expect(await results(ids)).toEqual([0, 240, 180, 120, 60]);
});

test("two runs share a limit by its name", async () => {
  const limits = { concurrency: { key: "bank", limit: 1 } };
  const ids = [...(await startAll(jobWith(limits), ["a"])), ...(await startAll(jobWith(limits, "other"), ["a"]))];
  expect(await results(ids)).toEqual([0, 60]);
});

test.for(["cancel", "delete"])("a %s of a run and of one that waits loses no place", async (how) => {
  const [running = "", waiting = "", ...others] = await startAll(jobWith({ concurrency: 1 }), ["a", "b", "c", "d"]);
  for (const id of [waiting, running])
    await (how === "cancel" ? cluster.client.run(id).cancel() : cluster.client.deleteState(id, { force: true }));
  expect(await results(others)).toEqual([0, 60]);
});

test("a failed run frees its place, and its retry waits for one", async () => {
  const [bad = ""] = await startAll(jobWith({ concurrency: 1 }), ["bad", "b"]);
  await cluster.advance("70s");
  await cluster.client.run(bad).retry();
  await failureOf(cluster.complete(cluster.client.run(bad).result()));
  expect(cluster.time.now() - zero).toBe(120_000);
});

test.for([{ concurrency: 0 }, { concurrency: 1.5 }, { rate: "0/s" }, { rate: "2" }, { rate: "2/moon" }])(
  "%j is refused",
  (limits) => {
    expect(() => jobWith(limits)).toThrow(RangeError);
  },
);

test("the time of a run counts from its start, in any zone", async () => {
  const job = jobWith({});
  quietWorker({ workflows: [job] });
  const started = await cluster.client.start(job, "", {
    startAt: "2030-01-01T09:00:00+08:00[Asia/Shanghai]",
    timeout: "10s",
  });
  expect((await failureOf(cluster.complete(started.result()))).code).toBe("timeout");
  expect(cluster.time.now() - zero).toBe(3_610_000);
});

test("the time of a run ends it, also while it waits for a limit", async () => {
  const ids = await startAll(jobWith({ concurrency: 1, timeout: "90s" }), ["a", "b", "c"]);
  await cluster.advance("90s");
  const late = { code: "timeout", details: { Kind: "run" } };
  expect(await Promise.all(ids.map((id) => failureOf(cluster.client.run(id).result())))).toMatchObject([0, late, late]);
  expect(await listOf(cluster.client.states({ status: "failed" }))).toHaveLength(2);
});
