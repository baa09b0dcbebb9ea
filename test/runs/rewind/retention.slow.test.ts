/** A retry continues the failed runs below a run, so the retention keeps them as long as that run. */
import { expect, test } from "vitest";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { workflow } from "../../../sdk/sdk.ts";
import { cluster } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, repair, useStage, type Code } from "./stage.ts";

useStage();

const order = workflow("order", { version: 1 }, (p) => effect(p, "charge").then(() => fragile(p)));
const agent = workflow("agent", { version: 1 }, (p) => p.call(order, null));
const workflows = [order, agent];

test.for([
  { name: "child", child: order },
  { name: "grandchild", child: agent },
])("a retry continues a $name that has failed three weeks before its run", async ({ child }) => {
  const code: Code = async (p) => {
    const { result } = p.spawn(child, null);
    await p.sleep("20d");
    await result;
    return "shipped";
  };
  await begin(code, { workflows });
  await cluster.advance("26d");
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "ship"]);
  expect(await outputOf()).toBe("shipped");
});

test("a cancelled child stays as long as its parent", async () => {
  const slow = workflow("slow", { version: 1 }, (p) => effect(p, "charge").then(() => p.sleep("1h")));
  const code: Code = async (p) => {
    await p.scope((p) => p.call(slow, null), { timeout: "1m" }).catch(() => null);
    await p.sleep("20d");
  };
  await begin(code, { workflows: [slow] });
  await cluster.advance("19d");
  expect((await client.listRuns({ type: "slow" })).Runs).toMatchObject([{ Status: "cancelled" }]);
  await cluster.advance("16d");
  expect((await client.listRuns({})).Runs).toEqual([]);
});

test("a failed child of a finished iteration is deleted, although its loop continues", async () => {
  const code: Code = (p) =>
    p.loop(0, async (turn, own) => {
      await (turn === 0 ? own.call(order, null).catch(() => null) : own.sleep("30d"));
      return turn + 1;
    });
  await begin(code, { workflows });
  await cluster.advance("7d");
  expect((await client.listRuns({})).Runs).toMatchObject([{ ID: id }]);
});

test.for(["skip", "queue"] as const)("a schedule with the overlap %s keeps no failed runs", async (overlap) => {
  await begin(() => Promise.resolve(), { workflows: [order, ...scheduler.workflows] });
  await cluster.complete(schedules(client).set("billing", order, null, { every: "10d", overlap }));
  await cluster.advance("10d");
  const { Runs } = await client.listRuns({ type: "order" });
  expect(Runs).toMatchObject([{ Status: "failed" }]);
  await cluster.advance("7d");
  await expect(client.run(Runs[0]?.ID ?? "").get()).rejects.toMatchObject({ code: "not_found" });
});
