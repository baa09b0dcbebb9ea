/**
 * The node deletes a long journal in portions. Virtual time waits for that.
 */
import { expect, test } from "vitest";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

test("advance skips no timer while the node deletes a long journal", async () => {
  const { client, time } = cluster;
  const Add = Array.from({ length: 1000 }, (_, n) => n);
  await client.putState("long", {});
  const { Lock } = await client.takeLock("long");
  for (let page = 0; page < 10; page++)
    await client.patchState("long", { Lock, Hold: true, Journal: { Keep: page * Add.length, Add } });
  await client.patchState("long", { Lock });
  const begin = time.now();
  await client.putState("sleeper", { Selects: [{ ID: "1", Cases: [{ Op: 3, After: "8 days" }] }] });
  await cluster.advance("30 days");
  expect(await client.hasState("long")).toBe(false);
  expect((await client.getState("sleeper")).UpdatedAt - begin).toBe(8 * 86_400_000);
});
