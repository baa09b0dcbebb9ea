/** Requests and responses of a worker that come late, when it has given up the state already. */
import { expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { workflow, worker } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

const inVirtualTime = (ms: number) => new Promise<void>((resolve) => void cluster.time.after(ms, resolve));

test("a worker with old code gives a run back each time that it gets it", async () => {
  const order = (version: number) => workflow("order", { version }, (p) => p.step("attempt", () => p.info.attempt));
  const fetch: typeof cluster.fetch = async (url, init) => {
    const response = await cluster.fetch(url, init);
    if (init.method === "DELETE") await inVirtualTime(500);
    return response;
  };
  const client = createClient({ endpoints: "http://slct", fetch, clock: cluster.time });
  const old = worker({ workflows: [order(1)], client, clock: cluster.time, warn: () => undefined });
  const started = await cluster.client.start(order(2), null);
  await cluster.untilQuiescent();
  cluster.worker({ workflows: [order(2)] });
  // It would be a later attempt if a lock had run out.
  expect(await cluster.complete(started.result())).toBe(1);
  await cluster.complete(old.stop());
});

test.each([0, 500])("heartbeats that take %i ms do not lock the state again after its commit", async (lateMs) => {
  const copy = workflow("copy", { version: 1 }, async (p) => {
    await p.step("rows", (step) => [1, 2].forEach((row) => step.heartbeat(row)));
    await p.sleep("1m");
  });
  const fetch: typeof cluster.fetch = async (url, init) => {
    if (lateMs > 0 && url.endsWith("/lock")) await inVirtualTime(lateMs);
    return cluster.fetch(url, init);
  };
  const client = createClient({ endpoints: "http://slct", fetch, clock: cluster.time });
  const running = worker({ workflows: [copy], client, clock: cluster.time });
  await cluster.complete((await cluster.client.start(copy, null)).result());
  const events = await cluster.client.listEvents({ prefix: "copy/" });
  expect(events.map(({ Type }) => Type)).not.toContain("state.released");
  await cluster.complete(running.stop());
});
