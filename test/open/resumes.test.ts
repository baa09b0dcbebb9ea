/** A resume after a bug neither repeats nor skips work, even if the code has caught that bug. */
import { test } from "vitest";
import type { RunContext } from "../../sdk/sdk.ts";
import { rule } from "./rule.ts";
import { attempt, bug, cluster, count, effect, effects, outside, startUntilBug, useStage, call } from "./stage.ts";

useStage();

test.fails(
  "A resume does not give the step of one item of a for loop to an item whose bug was collected.",
  async () => {
    const run = await startUntilBug(async (p) => {
      const errors: unknown[] = [];
      for (const item of [1, 2])
        try {
          if (item === 1) bug();
          await p.step("charge", ({ idempotencyKey }) => call(`charge ${item}`, idempotencyKey));
        } catch (error) {
          errors.push(error);
        }
      if (errors.length > 0) throw errors[0];
    });
    outside.hasBug = false;
    await attempt(run.resume());
    rule(count("charge 2"), effects().join()).toBe(1);
  },
);

test.fails("A resume does not give the step of a catch to the try, if one helper asks for both.", async () => {
  const book = (p: RunContext, what: string) => p.step("book", ({ idempotencyKey }) => call(what, idempotencyKey));
  const run = await startUntilBug(async (p) => {
    try {
      bug();
      await book(p, "fee");
    } catch (error) {
      await book(p, "refund");
      throw error;
    }
    await effect(p, "ship");
  });
  outside.hasBug = false;
  await attempt(run.resume());
  rule(effects()).not.toContain("ship");
});

test.fails(
  "A resume continues a run whose finally has slept after a bug, and whose branch has woken during the pause.",
  async () => {
    const run = await startUntilBug(async (p) => {
      try {
        await Promise.all([p.go((p) => p.sleep("20m")), p.go(() => Promise.resolve().then(bug))]);
      } finally {
        await p.sleep("1s");
      }
      await effect(p, "ship");
    });
    await cluster.advance("1h");
    outside.hasBug = false;
    await attempt(run.resume());
    await attempt(run.resume({ force: true }));
    rule(effects()).toEqual(["ship"]);
  },
);
