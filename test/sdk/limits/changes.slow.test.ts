/** Limits change for runs that wait: by a deployment, or by an operator. */
import { expect, test } from "vitest";
import type { LimitValues } from "../../../sdk/client.ts";
import { workflow, type Limits, type RunContext } from "../../../sdk/sdk.ts";
import { startWorker } from "../../runs/fixture.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const key = (tenant: string) => tenant;

/** Starts ten runs of the tenants a and b, which take ten minutes. */
async function backlog(limits: Limits<string>) {
  const begun: string[] = [];
  const run = async (p: RunContext) => {
    await p.step("begin", () => void begun.push(p.info.id.slice(4)));
    await p.sleep("10m");
  };
  const deploy = (limits: Limits<string>) =>
    startWorker({ workflows: [workflow<string>("job", { version: 1, ...limits }, run)] });
  const first = deploy(limits);
  const add = async (from: number, to: number) => {
    for (let n = from; n < to; n++) {
      await cluster.client.start({ name: "job", version: "1" }, "ab"[n % 2], { id: `${n}` });
      await cluster.advance(10);
    }
  };
  await add(0, 10);
  return { begun, first, add, deploy };
}

test.for<[Limits<string>, Limits<string>, number]>([
  [{ concurrency: 1 }, { concurrency: 4 }, 4],
  [{ concurrency: 1 }, { concurrency: Infinity }, 10],
  [{ concurrency: 1 }, {}, 10],
  [{ concurrency: 1 }, { concurrency: [9, { key, limit: 2 }] }, 5],
  [{ concurrency: { key, limit: 1 } }, { concurrency: 3 }, 5],
  [{ rate: "1/h" }, { rate: "10/s" }, 10],
  [{ rate: "2/m" }, { rate: "3/h" }, 3],
  [{ concurrency: 9, rate: "1/h" }, { concurrency: 2, rate: "10/s" }, 2],
])("a deployment from %j to %j", async ([before, after, expected]) => {
  const { begun, first, deploy } = await backlog(before);
  await first.stop().then(() => cluster.advance(10), undefined);
  deploy(after);
  await cluster.advance("5m");
  expect(begun).toHaveLength(expected);
});

test("what an operator sets outlasts a restart, but not a new value in the code", async () => {
  const { begun, deploy } = await backlog({ concurrency: 1 });
  const after = async (change: unknown) => (await change, await cluster.advance("1s"), begun.length);
  const values = async () => (await cluster.client.listLimits()).map(({ Value, Declared }) => [Value, Declared]);
  expect(await after(cluster.client.setLimit("job", { concurrency: 3 }))).toBe(3);
  expect([await after(deploy({ concurrency: 1 })), await values()]).toEqual([3, [["3", "1"]]]);
  expect([await after(deploy({ concurrency: 4 })), await values()]).toEqual([4, [["4", "4"]]]);
  await cluster.client.setLimit("job", { concurrency: 0 });
  expect(await after(cluster.advance("1h"))).toBe(4);
  expect(await after(cluster.client.setLimit("job", { concurrency: null }))).toBe(8);
});

test.for([
  ["jbo", { concurrency: 1 }, "not_found", 'Did you mean "job"?'],
  ["job", { rate: "1/s" }, "not_found", "has no rate limit"],
  ["job", { concurrency: 2, key: "a" }, "not_found", "for each key"],
  ["job", { concurrency: 2, key: undefined }, "bad_request", "`key` must be"],
  ["job", { concurrency: 1.5 }, "bad_request", "whole number"],
  ["job", {}, "bad_request", "Give a concurrency or a rate"],
] as const)("setLimit(%j, %j) is refused", async ([name, values, code, text]) => {
  quietWorker({ workflows: [workflow("job", { version: 1, concurrency: 1 }, (p) => p.sleep(1))] });
  await cluster.untilQuiescent();
  const message = expect.stringContaining(text) as unknown;
  expect(await failureOf(cluster.client.setLimit(name, values as LimitValues))).toMatchObject({ code, message });
  expect(await cluster.client.listLimits()).toMatchObject([{ Value: "1", Keys: [] }]);
});
