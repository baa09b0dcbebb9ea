/** A retry repeats what has failed, and nothing else. */
import { expect, test } from "vitest";
import { Failure, typed, workflow } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { attempt, call, calls, client, cluster, count, effect, effects, executions, fragile } from "./stage.js";
import { jump, letWorkerCommit, outside, until, untilAborted, useStage, work } from "./stage.js";

useStage();

/** The first item fails. The second one catches its aborted step, and the response to its charge is then lost. */
async function failAfterCaughtAbort() {
  const orders = workflow("orders", { version: 1 }, (p) =>
    p.map(["first", "second"], async (item, p) => {
      if (item === "first") return fragile(p, "check");
      try {
        await p.step("quote", ({ signal }) => (outside.isDown ? untilAborted(signal) : null));
        await effect(p, "discount");
      } catch {
        // The discount is optional.
      }
      await p.step("charge", ({ idempotencyKey }) => {
        call("charge", idempotencyKey);
        if (outside.isDown) throw new Failure("the response was lost");
      });
    }),
  );
  work(orders);
  const run = await client.start(orders, null);
  await cluster.advance("1m");
  expect((await run.get()).Status).toBe("failed");
  outside.isDown = false;
  return run;
}

test.fails("A retry never gives the idempotency key of one step to another step.", async () => {
  const run = await failAfterCaughtAbort();
  if (!(await attempt(run.retry()))) await attempt(run.retry({ force: true }));
  rule(calls.filter((one) => calls.some(({ name, key }) => key === one.key && name !== one.name))).toEqual([]);
});

test.fails("A plain retry keeps the idempotency key of a step that has failed behind a caught abort.", async () => {
  const run = await failAfterCaughtAbort();
  await attempt(run.retry());
  rule(count("charge")).toBeLessThanOrEqual(1);
});

test.fails("A plain retry does not ship an order that a catch has refunded.", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    await effect(p, "charge");
    try {
      await fragile(p, "ship");
    } catch (error) {
      await effect(p, "refund");
      throw error;
    }
  });
  work(order);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  expect(effects()).toEqual(["charge", "refund"]);
  outside.isDown = false;
  await attempt(run.retry());
  rule(count("ship"), effects().join()).toBe(count("charge") - count("refund"));
});

test.fails(
  "A plain retry does not repeat a step with one attempt that a timeout has aborted in a finally.",
  async () => {
    const options = { version: 1, timeout: "1h", signals: { returned: typed<boolean>() } } as const;
    const rental = workflow("rental", options, async (p) => {
      try {
        await p.inbox("returned");
        await effect(p, "inspect");
      } finally {
        await p.scope(
          (p) =>
            p.step(
              "pay back",
              ({ idempotencyKey, signal }) => {
                call("pay back", idempotencyKey);
                return outside.isDown ? untilAborted(signal) : null;
              },
              { retry: { attempts: 1 } },
            ),
          { timeout: "1s" },
        );
      }
    });
    work(rental);
    const run = await client.start(rental, null);
    await cluster.advance("59m");
    jump(60_000);
    await until(() => count("pay back") === 1);
    await letWorkerCommit();
    jump(1000);
    await cluster.advance("1h");
    expect(effects()).toEqual(["pay back"]);
    outside.isDown = false;
    if (await cluster.complete(run.retry()).catch(() => false)) await attempt(run.tell("returned", true));
    rule(executions("pay back")).toBe(1);
  },
);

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
