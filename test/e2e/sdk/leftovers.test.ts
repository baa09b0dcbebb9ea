/** Operators can see the channels that pile up. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { ProcessCluster, waitFor } from "../harness.ts";
import { gauge } from "../vitals.ts";

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(1);
});
afterAll(() => cluster.close());

test("W53 metrics count closed channels and the bytes of the store, and the list says when each was closed", async () => {
  const client = createClient(cluster.member("n1").api);
  const begunMs = Date.now();
  for (const chan of ["a", "b", "c"]) await client.closeChannel(chan, "done");
  expect(await gauge(cluster, "n1", "slct_channels_closed")).toBe(3);
  for (const { ClosedAt } of (await client.listChannels()).Channels) expect(ClosedAt).toBeGreaterThanOrEqual(begunMs);
  await client.deleteChannel("a");
  expect(await gauge(cluster, "n1", "slct_channels_closed")).toBe(2);
  await waitFor("the size of the store", async () => (await gauge(cluster, "n1", "slct_store_bytes")) > 0, 60_000);
});
