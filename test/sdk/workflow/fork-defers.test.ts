/** A fork calls the compensations of those items of a map whose work is all its own. */
import { expect, test } from "vitest";
import { Failure, workflow } from "../../../sdk/sdk.ts";
import { attempt, bug, client, cluster, effect, effects, outside, useStage, work } from "../../open/stage.ts";

useStage();

test.for(["a failure", "a bug and its timeout"])("A fork refunds its own charge after %s.", async (end) => {
  const order = workflow("order", { version: 1, timeout: "5m" }, async (p) => {
    const pay = ["copied", "own"];
    await p.map(
      pay,
      async (item, p) => {
        p.defer(() => effect(p, `refund ${item}`));
        await effect(p, `charge ${item}`);
      },
      { concurrency: 1 },
    );
    if (p.info.id === "order/1") return;
    if (end === "a failure") throw new Failure("no stock");
    bug();
  });
  work(order);
  const original = await client.start(order, null, { id: "1" });
  await cluster.complete(original.result());
  const fork = await client.fork(original.id, { from: "charge own" });
  await cluster.advance("10m");
  outside.hasBug = false;
  if (end !== "a failure") await attempt(fork.retry());
  expect(effects()).toEqual(["charge copied", "charge own", "charge own", "refund own"]);
});
