/** Runs that share work through a fork or a child's ID neither refund it twice nor ship it after its refund. */
import { expect, test } from "vitest";
import { workflow } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { attempt, client, cluster, count, effect, effects, outside, useStage, work } from "./stage.ts";

useStage();

/** The money that the shop has, in orders. */
const balance = () => count("charge") - count("refund");

const shipment = workflow("shipment", { version: 1 }, async (p) => {
  await p.sleep("1 day");
  await effect(p, "ship");
});

test.fails("The child of a fork does not ship after the original has refunded the charge.", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    await effect(p, "charge");
    p.defer(() => effect(p, "refund"));
    await effect(p, "pack");
    await (outside.isDown ? p.sleep("30 days") : p.call(shipment, null));
  });
  work(order, shipment);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  outside.isDown = false;
  await attempt(client.fork(run, { from: "pack" }));
  outside.isDown = true;
  await attempt(run.cancel());
  await cluster.advance("2 days");
  rule(count("ship"), effects().join()).toBeLessThanOrEqual(balance());
});

test.fails("An original does not refund the charge for which its fork has shipped.", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    await effect(p, "charge");
    p.defer(() => effect(p, "refund"));
    if (!(await p.step("is in stock", () => !outside.isDown))) await p.sleep("30 days");
    await effect(p, "ship");
  });
  work(order);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  expect(effects()).toEqual(["charge"]);
  outside.isDown = false;
  await attempt(client.fork(run, { from: "is in stock" }));
  await attempt(run.cancel());
  rule(count("ship"), effects().join()).toBeLessThanOrEqual(balance());
});
