/** A cancellation or a timeout stops the work of a run, and all that the run has done is compensated. */
import { expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../sdk/sdk.js";
import { rule } from "./rule.js";
import { attempt, bug, call, client, cluster, count, effect, effects, letWorkerCommit, never } from "./stage.js";
import { outside, until, useStage, work } from "./stage.js";

useStage();

function tolerate(code: string, error: unknown): void {
  if (!(error instanceof Failure && error.code === code)) throw error;
}

test.fails(
  "A cancelled run does not ship because its code tolerates a step that was lost with its worker.",
  async () => {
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
    rule(effects()).toEqual(["notify"]);
  },
);

test.fails(
  "A cancelled run does not ship because its code tolerates an error that an operator has settled.",
  async () => {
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
    rule(effects()).toEqual([]);
  },
);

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
