/** A replay gives workflow code the values that it had before. A run that cannot ensure this is paused. */
import { randomBytes } from "node:crypto";
import { test } from "vitest";
import { workflow } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { client, cluster, useStage, work } from "./stage.js";

useStage();

test.fails("An ID from a library's pool of random bytes is the same after a restart.", async () => {
  // nanoid, and uuid up to version 11, fill such a pool for many IDs at once.
  const pool = randomBytes(64);
  let used = 0;
  const newId = () => pool.toString("hex", used, (used += 16));
  const order = workflow("order", { version: 1 }, async (p) => {
    const id = newId();
    const booked = await p.step("book", () => id);
    await p.sleep("1h");
    return id === booked;
  });
  const worker = work(order);
  const run = await client.start(order, null);
  await cluster.advance("1m");
  await worker.stop();
  work(order);
  await cluster.advance("2h");
  const { Output, Status } = await run.get();
  rule(Output ?? Status).toBeOneOf([true, "paused"]);
});
