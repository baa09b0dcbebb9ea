/** A cancellation or a timeout stops the work of a run, and all that the run has done is compensated. */
import { test } from "vitest";
import { activity, implement, workflow } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import {
  attempt,
  call,
  client,
  cluster,
  effect,
  effects,
  jump,
  letWorkerCommit,
  until,
  useStage,
  work,
} from "./stage.ts";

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

test.fails("The refund of a cancelled run waits for the activity that still charges.", async () => {
  const bank = Promise.withResolvers<void>();
  const charge = activity<null, null>("bank", "charge");
  const charging = implement(charge, async () => {
    call("begin", "1");
    await bank.promise;
    call("charge", "2");
    return null;
  });
  const order = workflow("order", { version: 1 }, async (p) => {
    p.defer(() => effect(p, "refund"));
    await p.call(charge, null);
  });
  work(order);
  cluster.worker({ activities: [charging] });
  const run = await client.start(order, null);
  await until(() => effects().length === 1);
  await run.cancel();
  jump(1000);
  await letWorkerCommit();
  bank.resolve();
  await cluster.advance("1m");
  rule(effects()).toEqual(["begin", "charge", "refund"]);
});
