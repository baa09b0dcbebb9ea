/** In cluster version 3, workers of all releases count against the limits of the engine, and no gate is created. */
import { expect, test } from "vitest";
import type { Limits, RunContext } from "../../../../sdk/sdk.js";
import { startWorker } from "../../../runs/fixture.js";
import { cluster, failureOf, listOf, useTestCluster } from "../../cluster-fixture.js";
import { releases, type Version } from "../../releases.js";

useTestCluster({ namespace: undefined, clusterVersion: 3 });

const key = (tenant: string) => tenant;

/** Each release runs a workflow of its own, whose runs take ten minutes. */
function deploy(limits: Limits<string>, versions: readonly Version[]) {
  const begun: string[] = [];
  const run = async (p: RunContext) => {
    await p.step("begin", () => void begun.push(p.info.id));
    await p.sleep("10m");
  };
  const workers = versions.map((version) => {
    const { process, worker, createClient } = releases[version];
    return startWorker(
      { processes: [process<string>(`job-${version}`, { version: 1, ...limits }, run)] },
      worker,
      createClient,
    );
  });
  const start = async (version: Version, id: number, options = {}) => {
    await cluster.client.start({ name: `job-${version}`, version: "1" }, "a", { id: `${id}`, ...options });
    await cluster.advance(10);
  };
  return { begun, workers, start };
}

test.for<Limits<string>>([{ concurrency: { key: "bank", limit: 2 } }, { rate: { key: "bank", limit: "2/10m" } }])(
  "three releases share %j, in the order of their starts",
  async (limits) => {
    const versions = ["0.2.0", "0.3.0", "today"] as const;
    const { begun, start } = deploy(limits, versions);
    const ids = [1, 2].flatMap((id) => versions.map((version) => [version, id] as const));
    for (const [version, id] of ids) await start(version, id);
    for (const count of [2, 4, 6]) {
      await cluster.advance(count === 2 ? "5m" : "10m");
      expect(begun).toEqual(ids.slice(0, count).map(([version, id]) => `job-${version}/${id}`));
    }
    const states = await listOf(cluster.client.states({ prefix: "slct.limit/" }));
    expect(states.map(({ ID }) => ID)).toEqual([expect.stringContaining("/~rule/")]);
  },
);

test("a worker of 0.3.0 hears that its run is dropped or replaced", async () => {
  const concurrency = { key, limit: 1, full: "replace" } as const;
  const { begun, start } = deploy({ concurrency, rate: { key, limit: "2/h", full: "drop" } }, ["0.3.0"]);
  for (const id of [1, 2]) await start("0.3.0", id);
  await cluster.advance("20m");
  await start("0.3.0", 3);
  const errorOf = async (id: number) => (await failureOf(cluster.client.run(`job-0.3.0/${id}`).result())).message;
  expect([await errorOf(1), await errorOf(3)]).toEqual([
    "a newer run has replaced it",
    "it was dropped, because the rate limit job-0.3.0 is full",
  ]);
  expect(begun).toEqual(["job-0.3.0/1", "job-0.3.0/2"]);
});

test("a place at a rate is not reserved for ever if a worker of 0.3.0 never reports the start", async () => {
  const { workers, start } = deploy({ rate: "1/m" }, ["0.3.0"]);
  for (const id of [1, 2, 3]) await start("0.3.0", id);
  workers[0]?.kill();
  await cluster.advance("4m");
  const { Results } = await cluster.client.getState("job-0.3.0/3");
  expect(Results).toMatchObject([{ Select: "start", Ok: true }]);
});

test("a worker of 0.3.0 changes no limit that has a definition", async () => {
  const declare = async (version: Version, concurrency: number) => {
    const { process, worker, createClient } = releases[version];
    startWorker({ processes: [process("job", { version: 1, concurrency }, (p) => p.sleep(1))] }, worker, createClient);
    await cluster.advance("1s");
    return cluster.client.listLimits();
  };
  await declare("today", 2);
  await cluster.client.setLimit("job", { concurrency: 0 });
  expect(await declare("0.3.0", 9)).toMatchObject([{ Value: "0", Declared: "2" }]);
  await cluster.client.removeDefinition("job", { version: 1 });
  expect(await declare("0.3.0", 9)).toMatchObject([{ Value: "9" }]);
});
