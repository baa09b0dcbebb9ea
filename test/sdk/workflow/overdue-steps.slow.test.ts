/** The function of a step can continue after its timeout. No compensation overtakes it within a minute. */
import { expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { call, client, cluster, effect, effects, jump, letWorkerCommit, until } from "../../open/stage.ts";
import { useStage, work } from "../../open/stage.ts";

useStage();

/** Starts a run whose charge ignores its signal, and lets that charge time out. */
async function timedOut({ hasRefund }: { readonly hasRefund: boolean }) {
  const bank = Promise.withResolvers<void>();
  const order = workflow("order", { version: 1 }, async (p) => {
    if (hasRefund) p.defer(() => effect(p, "refund"));
    const charge = async () => {
      call("begin", "1");
      await bank.promise;
      call("charge", "2");
    };
    await p.step("charge", charge, { timeout: "1s", retry: { attempts: 1 } });
  });
  work(order);
  const run = await client.start(order, null);
  await until(() => effects().length === 1);
  jump(1000);
  await letWorkerCommit();
  return { run, answer: bank.resolve };
}

test("A refund waits for the charge that has timed out.", async () => {
  const { run, answer } = await timedOut({ hasRefund: true });
  answer();
  await expect(cluster.complete(run.result())).rejects.toMatchObject({ code: "timeout" });
  expect(effects()).toEqual(["begin", "charge", "refund"]);
});

test("A refund waits for a minute at most.", async () => {
  await timedOut({ hasRefund: true });
  await cluster.advance("59s");
  expect(effects()).toEqual(["begin"]);
  await cluster.advance("1s");
  expect(effects()).toEqual(["begin", "refund"]);
});

test("A run without a compensation fails at the timeout.", async () => {
  const { run } = await timedOut({ hasRefund: false });
  expect((await run.get()).Status).toBe("failed");
});
