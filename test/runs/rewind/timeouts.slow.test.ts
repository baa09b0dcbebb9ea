/** A run times out before it has repeated the work of its reset. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { did, effect, id, useStage } from "./stage.ts";

useStage();

const booking = workflow("booking", { version: 1 }, async (p: RunContext) => {
  await effect(p, "reserve");
  p.defer(() => p.sleep("20m").then(() => p.step("release", () => Promise.reject(new Failure("down")))));
  await p.sleep("1 day");
});

test.for([false, true])(
  "a run whose reset its worker refuses owes only if it has a compensation: %s",
  async (defers) => {
    const main = workflow("main", { version: 1, timeout: "2h" }, async (p) => {
      await effect(p, "charge");
      if (defers) p.defer(() => effect(p, "refund"));
      await effect(p, "plan");
      await p.call(booking, null);
    });
    quietWorker({ workflows: [main, booking] });
    const run = await cluster.client.start(main, null, { id: "1" });
    await cluster.advance("10m");
    const { Cancelled: [dropped = ""] = [] } = await run.reset("plan");
    await cluster.advance("1h");
    expect((await cluster.client.run(id).get()).Status).toBe("paused");
    await cluster.advance("3h");
    const { Status, Problem } = await cluster.client.run(id).get();
    expect([Status, Problem?.Code === "owed"]).toEqual(["failed", defers]);
    await cluster.client.run(dropped).settle("release", { value: null });
    await cluster.advance("1m");
    await run.retry();
    await cluster.advance("1m");
    expect(did).toEqual(["charge", "plan", "reserve", ...(defers ? ["refund"] : ["plan", "reserve"])]);
  },
);

test("it owes a compensation from before its first step, although the reset has emptied its journal", async () => {
  const main = workflow("main", { version: 1, timeout: "2h" }, async (p) => {
    p.defer(() => effect(p, "refund"));
    await effect(p, "charge");
    await p.call(booking, null);
  });
  quietWorker({ workflows: [main, booking] });
  const run = await cluster.client.start(main, null, { id: "1" });
  await cluster.advance("10m");
  const { Cancelled: [dropped = ""] = [] } = await run.reset("charge");
  await cluster.advance("4h");
  expect((await run.get()).Problem?.Code).toBe("owed");
  await cluster.client.run(dropped).settle("release", { value: null });
  await cluster.advance("1m");
  await run.retry();
  await cluster.advance("1m");
  expect(did).toEqual(["charge", "reserve", "refund"]);
});

test("the dry run of its retry says that it lacks that work", async () => {
  const main = workflow("main", { version: 1, timeout: "1h" }, async (p: RunContext) => {
    await effect(p, "quote");
    await p.inbox("go");
    await effect(p, "charge");
  });
  quietWorker({ workflows: [main] });
  const run = await cluster.client.start(main, null, { id: "1" });
  await cluster.advance("2h");
  expect(await cluster.client.previewRetry(id)).toMatchObject({ Complete: true });
  await run.retry();
  await cluster.client.run(id).tell("go", null);
  await cluster.advance("1m");
  await run.reset("quote", { dropSignals: true });
  await cluster.advance("2h");
  expect(did).toEqual(["quote", "charge", "quote"]);
  expect(await cluster.client.previewRetry(id)).toMatchObject({
    Complete: false,
    Warnings: [expect.stringContaining("an earlier repair has dropped")],
  });
});
