/** A cancellation or a timeout stops the work of a run, and all that the run has done is compensated. */
import { expect, test } from "vitest";
import { workflow, type RunContext } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { attempt, bug, client, cluster, effect, effects } from "./stage.js";
import { outside, useStage, work } from "./stage.js";

useStage();

test.fails(
  "A scope that ignores cancellations finishes, even if a bug has paused it when the run is cancelled.",
  async () => {
    const pay = async (p: RunContext) => {
      await effect(p, "capture");
      bug();
      await effect(p, "book");
    };
    const order = workflow("order", { version: 1 }, (p) => p.scope(pay, { cancel: "ignore" }));
    work(order);
    const run = await client.start(order, null);
    await cluster.advance("1s");
    expect(effects()).toEqual(["capture"]);
    await attempt(run.cancel());
    outside.hasBug = false;
    if (!(await attempt(run.resume()))) await attempt(run.retry());
    rule(effects()).toEqual(["capture", "book"]);
  },
);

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
