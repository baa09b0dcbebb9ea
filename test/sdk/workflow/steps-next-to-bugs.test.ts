/** A step that runs next to a bug executes once, and is compensated like any other. */
import { expect, test } from "vitest";
import { type RunContext } from "../../../sdk/sdk.ts";
import { attempt, bug, call, count, effect, effects, executions, letWorkerCommit, outside } from "../../open/stage.ts";
import { startUntilBug, until, useStage } from "../../open/stage.ts";

useStage();

/** A charge that ends with `finish` only after the code next to it has met its bug. */
function chargeNextToBug(finish: (p: RunContext) => unknown = () => null) {
  let isAtBug = false;
  const charge = (p: RunContext) =>
    p.step("charge", async ({ idempotencyKey }) => {
      call("charge", idempotencyKey);
      await until(() => isAtBug);
      await letWorkerCommit();
      return finish(p);
    });
  const meetBug = () => {
    isAtBug = true;
    bug();
  };
  const check = (p: RunContext) => effect(p, "check").then(meetBug);
  return { charge, check, meetBug };
}

test("A step that returns next to a bug does not execute again behind a finally with work.", async () => {
  const { charge, meetBug } = chargeNextToBug();
  const run = await startUntilBug(async (p) => {
    try {
      const charging = charge(p);
      meetBug();
      await charging;
    } finally {
      await effect(p, "unlock");
    }
  });
  outside.hasBug = false;
  await attempt(run.resume());
  expect(executions("charge")).toBe(1);
});

test("A step that changes a variable and returns next to a bug does not execute again.", async () => {
  const { charge, check } = chargeNextToBug((p) => void (p.vars["isPaid"] = true));
  const run = await startUntilBug((p) => Promise.all([charge(p), check(p)]));
  outside.hasBug = false;
  await attempt(run.resume());
  expect(executions("charge")).toBe(1);
});

test("A step that returns a large result next to a bug does not execute again.", async () => {
  const { charge, check } = chargeNextToBug(() => "x".repeat(300_000));
  const run = await startUntilBug((p) => Promise.all([charge(p), check(p)]).then(() => null));
  outside.hasBug = false;
  await attempt(run.resume());
  expect(executions("charge")).toBe(1);
});

/** An operator cancels the paused run, corrects the bug, and tries each repair that could finish the run. */
async function cancelAndFinish(run: Awaited<ReturnType<typeof startUntilBug>>): Promise<void> {
  await attempt(run.cancel());
  outside.hasBug = false;
  for (const force of [false, true, true]) {
    const isPaused = (await run.get()).Status === "paused";
    const options = { dryRun: false, ...(force && { force }) };
    await attempt(isPaused ? run.resume(options) : run.retry());
  }
}

test("A step that returns next to a bug is compensated when the run is cancelled.", async () => {
  const { charge, check } = chargeNextToBug();
  const pay = async (p: RunContext) => {
    await charge(p);
    p.defer(() => effect(p, "refund"));
  };
  await cancelAndFinish(await startUntilBug((p) => Promise.all([pay(p), check(p)])));
  expect(count("refund"), effects().join()).toBe(count("charge"));
});

test("Each item of a map is compensated if one meets a bug inside a try with a finally.", async () => {
  const { charge, check } = chargeNextToBug();
  const book = async (item: string, p: RunContext) => {
    await (item === "flight" ? effect(p, "charge") : charge(p));
    p.defer(() => effect(p, "refund"));
    if (item === "flight") await check(p);
    await p.sleep("1 day");
  };
  const run = await startUntilBug(async (p) => {
    try {
      await p.map(["flight", "hotel", "car"], book);
    } finally {
      await effect(p, "unlock");
    }
  });
  await cancelAndFinish(run);
  expect(count("refund"), effects().join()).toBe(count("charge"));
});
