/** A value that a run has received, and that its code has not dealt with, is listed. */
import { expect, test } from "vitest";
import { channel, workflow } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { client, cluster, effect, useStage, work } from "./stage.js";

useStage();

test.fails("A value that fails its schema is listed, even if a step in a `finally` has followed.", async () => {
  const validate = () => ({ issues: [{ message: "a field is missing" }] });
  const van = channel("van", { "~standard": { version: 1, vendor: "test", validate } });
  const courier = workflow("courier", { version: 1 }, async (p) => {
    try {
      await p.recv(van);
    } finally {
      await effect(p, "clock out");
      await p.sleep("1s");
    }
  });
  work(courier);
  const run = await client.start(courier, null);
  await cluster.advance("1s");
  await client.send("van", "a piano");
  await cluster.advance("1m");
  expect((await run.get()).Status).toBe("paused");
  await run.cancel();
  await cluster.advance("1m");
  rule((await run.get()).Unread).toEqual({ van: 1 });
});
