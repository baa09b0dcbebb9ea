/** What a run with a bug leaves behind. */
import { expect, test } from "vitest";
import { activity, implement, workflow } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { bug, call, client, cluster, effects, useStage, work } from "./stage.js";

useStage();

test.fails("A run that times out with a bug cancels the activity that it has called.", async () => {
  const pay = activity("bank", "pay");
  const order = workflow("order", { version: 1, timeout: "5m" }, async (p) => {
    const paid = p.call(pay, null);
    await p.sleep("1s");
    bug();
    await paid;
  });
  work(order);
  const run = await client.start(order, null);
  await cluster.advance("10m");
  expect((await run.get()).Status).toBe("failed");
  cluster.worker({ activities: [implement(pay, (_, { idempotencyKey }) => call("pay", idempotencyKey))] });
  await cluster.advance("1m");
  rule(effects()).toEqual([]);
});
