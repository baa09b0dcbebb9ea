/**
 * Virtual time waits for steps, but not for one that has exceeded its limit.
 */
import { expect, test } from "vitest";
import { cluster, failureOf, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

test.each(["timeout", "heartbeat"])("a step that hangs fails by its %s", async (limit) => {
  const begin = cluster.time.now();
  const options = { [limit]: "500ms", retry: { attempts: 1 } };
  const run = await start((p) => p.step("hang", () => new Promise(() => undefined), options), {
    warn: () => undefined,
  });
  expect(await failureOf(cluster.complete(run.result()))).toMatchObject({ code: "timeout" });
  expect(cluster.time.now() - begin).toBe(500);
});
