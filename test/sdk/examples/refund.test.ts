/**
 * The port of a Temporal workflow that docs/sdk/coming-from.md shows, in virtual time.
 */
import { beforeEach, expect, test } from "vitest";
import { activities, refund, workflows } from "../../../examples/refund.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ alwaysReplay: true });
beforeEach(() => {
  cluster.worker({ workflows, activities });
});

test("a signal on the last day starts the activity", async () => {
  const run = await cluster.client.start(refund, "17");
  await cluster.advance("13 days");
  await run.tell("returned", { amount: 30 });
  expect(await run.result()).toBe("30 EUR paid back for order 17");
});

test("without a signal the timer ends the run, and a late signal is refused", async () => {
  const run = await cluster.client.start(refund, "17");
  await cluster.advance("14 days");
  expect(await run.result()).toBe("expired");
  await expect(run.tell("returned", { amount: 30 })).rejects.toMatchObject({ code: "ended" });
});
