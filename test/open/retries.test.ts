/** A retry repeats what has failed, and nothing else. */
import { expect, test } from "vitest";
import { typed, workflow, type RunContext } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { attempt, call, client, cluster, count, effect, fragile } from "./stage.ts";
import { outside, useStage, work, type Code } from "./stage.ts";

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

/** Fails a run, and retries it when the outside is back. */
async function failAndRetry(code: Code): Promise<void> {
  const order = workflow("order", { version: 1 }, code);
  work(order);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  outside.isDown = false;
  await attempt(run.retry());
}

/** Calls the body for three items in turn, and throws the first failure at the end. */
async function collecting(
  p: RunContext,
  body: (p: RunContext, item: number, hasFailed: boolean) => PromiseLike<unknown>,
) {
  const errors: unknown[] = [];
  const one = (item: number, p: RunContext) =>
    body(p, item, errors.length > 0).then(null, (error) => errors.push(error));
  await p.map([0, 1, 2], one, { concurrency: 1 });
  if (errors.length > 0) throw errors[0];
}

test.fails("A retry does not keep a step that had other arguments because of the failure.", async () => {
  await failAndRetry((p) =>
    collecting(p, (p, item, hasFailed) =>
      item === 0
        ? fragile(p, "book")
        : p.step("book", ({ idempotencyKey }) => call(hasFailed ? "skip" : "book", idempotencyKey)),
    ),
  );
  const { Runs } = await client.listRuns({ type: "order" });
  rule([Runs[0]?.Status, count("book")]).not.toEqual(["completed", 1]);
});

test.fails("The retry of an item does not pass a check of a variable that later items have changed.", async () => {
  await failAndRetry((p) => {
    p.vars.seats = 2;
    return collecting(p, async (p, item) => {
      if (p.vars.seats === 0) return;
      await (item === 0 ? fragile(p, "book") : effect(p, "book"));
      p.vars.seats = Number(p.vars.seats) - 1;
    });
  });
  rule(count("book")).toBe(2);
});

test.fails("The child of a retried run waits until its caller has a place at its limit.", async () => {
  const child = workflow("child", { version: 1 }, (p) => fragile(p, "ship").then(() => p.sleep("1h")));
  const order = workflow("order", { version: 1, concurrency: 1 }, (p) => p.call(child, null));
  work(order, child);
  for (const id of ["1", "2"]) await client.start(order, null, { id });
  await cluster.advance("1m");
  outside.isDown = false;
  await attempt(client.changeRuns("retry", { type: "order" }));
  rule(count("ship")).toBe(1);
});

test.fails("A retry repeats the children that have failed side by side, in whatever order they did.", async () => {
  const child = workflow("child", { version: 1 }, (p, ms: number) => p.sleep(ms).then(() => fragile(p, "pay")));
  const order = workflow("order", { version: 1 }, async (p) => {
    const ends = await Promise.allSettled([3000, 2000, 1000].map((ms) => p.call(child, ms)));
    for (const end of ends) if (end.status === "rejected") throw end.reason;
  });
  work(order, child);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  outside.isDown = false;
  expect(await attempt(run.retry())).toBe(true);
  rule(count("pay")).toBe(3);
});

test.fails("A retry does not use a payment again that a compensation has refunded after a later step.", async () => {
  const order = workflow("order", { version: 1, signals: { paid: typed<string>() } }, async (p) => {
    const payment = await p.inbox("paid");
    await effect(p, "book");
    p.defer(() => effect(p, `refund ${payment}`));
    await fragile(p, `ship ${payment}`);
  });
  work(order);
  const run = await client.start(order, null);
  await run.tell("paid", "first");
  await cluster.advance("1m");
  expect(count("refund first")).toBe(1);
  outside.isDown = false;
  await attempt(run.retry());
  rule(count("ship first")).toBe(0);
});
