/**
 * The port of a Temporal workflow that docs/sdk/coming-from.md shows, in virtual time.
 */
import { beforeEach, expect, test } from "vitest";
import { activities, processes, refund, returned } from "../../../examples/refund.js";
import { cluster, useTestCluster } from "../cluster-fixture.js";

useTestCluster({ alwaysReplay: true });
beforeEach(() => {
  cluster.worker({ processes, activities });
});

test("a signal on the last day starts the activity", async () => {
  const started = await cluster.client.start(refund, "17");
  await cluster.advance("13 days");
  await cluster.client.tell(started.id, returned, { amount: 30 });
  expect(await cluster.client.result(started)).toBe("30 EUR paid back for order 17");
});

test("without a signal the timer ends the run, and a late signal is refused", async () => {
  const started = await cluster.client.start(refund, "17");
  await cluster.advance("14 days");
  expect(await cluster.client.result(started)).toBe("expired");
  await expect(cluster.client.tell(started.id, returned, { amount: 30 })).rejects.toMatchObject({ code: "ended" });
});
