/** A cancellation or a timeout stops the work of a run, and all that the run has done is compensated. */
import { test } from "vitest";
import { workflow } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { attempt, client, cluster, effect, effects, useStage, work } from "./stage.js";

useStage();

test.fails("A run that has caught its timeout can still be cancelled.", async () => {
  const order = workflow("order", { version: 1, timeout: "3m" }, async (p) => {
    await Promise.allSettled([p.sleep("1h")]);
    await p.sleep("10m");
    await effect(p, "charge");
  });
  work(order);
  const run = await client.start(order, null);
  await cluster.advance("4m");
  await attempt(run.cancel());
  rule(effects()).toEqual([]);
});
