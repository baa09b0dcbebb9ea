/**
 * A day in two lines: how a workflow is tested.
 */
import { expect, test } from "vitest";
import { createTestCluster, explore, matchers, type RunMatchers } from "slct/testing";
import { order, paid } from "../../../examples/order.ts";

expect.extend(matchers);
declare module "vitest" {
  interface Matchers<R, T> extends RunMatchers {}
}

test("an order is shipped two hours after it was paid", async () => {
  await using cluster = createTestCluster();
  cluster.worker({ workflows: [order] });
  const run = await cluster.client.start(order, { id: "17", total: 30 });
  await cluster.client.send(paid("17"), { amount: 30 }, { wait: "1s" });
  await cluster.advance("2 hours");
  expect(await run.result()).toMatch(/^order 17: shipped, receipt /);
});

test("an order that nobody pays ends after a day", async () => {
  await using cluster = createTestCluster();
  cluster.worker({ workflows: [order] });
  const run = await cluster.client.start(order, { id: "17", total: 30 });
  await cluster.advance("1 day");
  expect(await run.result()).toBe("order 17: late");
});

test("an order waits for its payment, for a day", async () => {
  const cluster = createTestCluster({ alwaysReplay: true });
  cluster.worker({ workflows: [order] });
  await cluster.client.start(order, { id: "1", total: 30 }, { id: "1" });
  await cluster.untilQuiescent();
  await expect(cluster.client.getState("order/1")).toBeBlockedOn({ recv: paid("1"), time: true });
  await cluster.close();
});

test("an order survives whatever happens to its workers", async () => {
  await explore(order, {
    scenario: async ({ client }) => {
      const run = await client.start(order, { id: "17", total: 30 }, { id: "17" });
      await client.send(paid("17"), { amount: 30 }, { wait: "1h" });
      expect(await run.result()).toMatch(/^order 17: shipped/);
    },
  });
});
