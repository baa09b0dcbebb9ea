/** A cancellation or a timeout stops the work of a run, and all that the run has done is compensated. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { attempt, bug, call, client, cluster, count, effect, effects, letWorkerCommit } from "./stage.js";
import { outside, until, useStage, work } from "./stage.js";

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

test.fails("A branch that has lost a select is compensated, even if its step completes after the select.", async () => {
  let isDecided = false;
  const book = (name: string) => async (p: RunContext) => {
    await p.step(name, async ({ idempotencyKey }) => {
      call("book", idempotencyKey);
      if (name === "train") return;
      await until(() => isDecided);
      await letWorkerCommit();
      call("confirm", `${idempotencyKey} confirmed`);
    });
    p.defer(() => effect(p, "cancel booking"));
  };
  const trip = workflow("trip", { version: 1 }, async (p) => {
    await p.select({ train: p.go(book("train")), flight: p.go(book("flight")) });
    isDecided = true;
    await p.sleep("1h");
    throw new Failure("the hotel is full");
  });
  work(trip);
  const run = await client.start(trip, null);
  await until(() => count("confirm") === 1);
  await cluster.advance("2h");
  expect((await run.get()).Status).toBe("failed");
  rule(count("cancel booking"), effects().join()).toBe(count("book"));
});
