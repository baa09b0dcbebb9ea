/** A poll can bring a state again before the worker has the answer to the request that gave it up. */
import { expect, test } from "vitest";
import { createClient } from "../../../sdk/client.js";
import { sleep } from "../../../sdk/client/clock.js";
import { process, worker } from "../../../sdk/sdk.js";
import { cluster, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

test("a worker with old code gives a process back each time that it gets it", async () => {
  const order = (version: number) => process("order", { version }, (p) => p.step("attempt", () => p.info.attempt));
  const fetch: typeof cluster.fetch = async (url, init) => {
    const response = await cluster.fetch(url, init);
    if (init.method === "DELETE") await sleep(cluster.time, 500);
    return response;
  };
  const client = createClient({ endpoints: "http://slct", fetch, clock: cluster.time });
  const old = worker({ processes: [order(1)], client, clock: cluster.time, warn: () => undefined });
  const started = await cluster.client.start(order(2), null);
  await cluster.untilQuiescent();
  cluster.worker({ processes: [order(2)] });
  // It would be a later attempt if a lock had run out.
  expect(await cluster.complete(cluster.client.result(started))).toBe(1);
  await cluster.complete(old.stop());
});
