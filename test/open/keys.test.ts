/** No two steps get one idempotency key, even if a failed step of a `catch` or a `finally` has hidden a bug. */
import { test } from "vitest";
import { Failure, workflow, type RunContext } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { attempt, bug, call, calls, client, cluster, effect, outside, useStage, work } from "./stage.js";

useStage();

function refund(p: RunContext) {
  const work = ({ idempotencyKey }: { idempotencyKey: string }) => {
    call("refund", idempotencyKey);
    if (outside.isDown) throw new Failure("the response was lost");
  };
  return p.step("refund", work, { retry: { attempts: 1 } });
}

function sharedKeys(): string[] {
  const shared = calls.filter((one) => calls.some(({ name, key }) => key === one.key && name !== one.name));
  return shared.map(({ name }) => name);
}

test.fails(
  "A retry with corrected code does not give the key of a failed step in a finally to another step.",
  async () => {
    const order = workflow("order", { version: 1 }, async (p) => {
      try {
        bug();
        await effect(p, "charge");
      } finally {
        await refund(p);
      }
    });
    work(order);
    const run = await client.start(order, null);
    await cluster.advance("1m");
    Object.assign(outside, { hasBug: false, isDown: false });
    await attempt(run.retry());
    await attempt(run.resume({ force: true }));
    rule(sharedKeys()).toEqual([]);
  },
);
