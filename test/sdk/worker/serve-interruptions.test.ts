/** Interruptions reach a run by callback as they reach that of a polling worker. */
import { expect, test } from "vitest";
import { serve, typed, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";
import { callAll, secret } from "./calls.ts";

useTestCluster({ namespace: undefined });

const child = workflow("child", { version: 1 }, (p) => p.sleep("1h"));
const ignore = () => undefined;

async function served(code: (p: RunContext) => PromiseLike<unknown>) {
  const order = workflow("order", { version: 1, signals: { pay: typed() } }, (p) => code(p as RunContext));
  const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  const { client, time: clock } = cluster;
  const handler = serve({ workflows: [order, child], secrets: [secret], client, clock, logger });
  const run = await client.start(order, null, { callback: "http://app/slct" });
  await callAll(cluster, handler, run.id);
  return { run, deliver: (id = run.id) => callAll(cluster, handler, id) };
}

test("a cancellation wins against a later signal, and cancels the awaited child", async () => {
  const { run, deliver } = await served((p) =>
    Promise.race([p.go((p) => p.inbox("pay")), p.call(child, null, { id: "1" })]),
  );
  await run.cancel();
  await run.tell("pay", 7);
  await deliver();
  expect(await run.get()).toMatchObject({ Status: "cancelled", Unread: { pay: 1 } });
  await deliver("child/1");
  expect((await cluster.client.run("child/1").get()).Status).toBe("cancelled");
});

test("a cancellation does not cut a protected scope that a bug has paused", async () => {
  const effects: string[] = [];
  let hasBug = true;
  const pay = async (p: RunContext) => {
    await p.step("capture", () => effects.push("capture"));
    if (hasBug) throw new TypeError("a bug");
    await p.step("book", () => effects.push("book"));
  };
  const { run, deliver } = await served((p) => p.scope(pay, { cancel: "ignore" }).then(() => p.sleep("1h")));
  await run.cancel();
  await deliver();
  expect((await run.get()).Status).toBe("paused");
  hasBug = false;
  await run.resume();
  await deliver();
  expect([(await run.get()).Status, effects]).toEqual(["cancelled", ["capture", "book"]]);
});
