/** An aborted step throws the cancellation that has aborted it, so a `catch` for its own error does not continue the run. */
import { expect, test } from "vitest";
import { Failure, workflow } from "../../../sdk/sdk.ts";
import { call, client, cluster, count, effect, effects, never, until, useStage, work } from "../../open/stage.ts";

useStage();

function tolerate(code: string, error: unknown): void {
  if (!(error instanceof Failure && error.code === code)) throw error;
}

test("A cancelled run does not ship because its code tolerates a step that was lost with its worker.", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    const notify = ({ idempotencyKey }: { idempotencyKey: string }) => {
      call("notify", idempotencyKey);
      return never();
    };
    try {
      await p.step("notify", notify, { retry: { attempts: 1 } });
    } catch (error) {
      tolerate("worker_died", error);
    }
    await effect(p, "ship");
  });
  const worker = work(order);
  const run = await client.start(order, null);
  await until(() => count("notify") === 1);
  worker.kill();
  expect(await run.cancel()).toBe(true);
  await cluster.advance("10m");
  work(order);
  await cluster.advance("10m");
  expect(effects()).toEqual(["notify"]);
});

test("A cancelled run does not ship because its code tolerates an error that an operator has settled.", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    try {
      await p.step("notify", () => Promise.reject(new Error("no response")), { retry: { first: "1h", max: "1h" } });
    } catch (error) {
      tolerate("bounced", error);
    }
    await effect(p, "ship");
  });
  const worker = work(order);
  const run = await client.start(order, null);
  await cluster.advance("1s");
  await worker.stop();
  await run.settle("notify", { error: new Failure("no such address", { code: "bounced" }) });
  expect(await run.cancel()).toBe(true);
  work(order);
  await cluster.advance("10m");
  expect(effects()).toEqual([]);
});

test("A cancelled run does not ship in a new branch because its step has returned in spite of the abort.", async () => {
  const order = workflow("order", { version: 1 }, async (p) => {
    await p.step("charge", async ({ idempotencyKey, signal }) => {
      call("charge", idempotencyKey);
      await until(() => signal.aborted);
    });
    await p.go((p) => effect(p, "ship"));
  });
  work(order);
  const run = await client.start(order, null);
  await until(() => count("charge") === 1);
  await run.cancel();
  await cluster.advance("1m");
  expect([(await run.get()).Status, effects()]).toEqual(["cancelled", ["charge"]]);
});
