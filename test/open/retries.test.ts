/** A retry repeats what has failed, and nothing else. */
import { expect, test } from "vitest";
import { workflow } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { client, cluster, effect } from "./stage.js";
import { useStage, work } from "./stage.js";

useStage();

test.fails("A reset names the steps that it repeats, even if its first response is lost.", async () => {
  const orders = workflow("orders", { version: 1 }, (p) => effect(p, "charge"));
  work(orders);
  const run = await client.start(orders, null);
  await cluster.complete(run.result());
  let resets = 0;
  cluster.onRequest = ({ path }) => (path.endsWith("/reset") && ++resets === 1 ? "lose" : undefined);
  const { Again } = await cluster.complete(run.reset("charge"));
  expect(resets).toBe(2);
  rule(Again.map(({ Name }) => Name)).toEqual(["charge"]);
});
