/** Only workflow code changes the variables, and a repair needs force once a loop has shared one with parallel code. */
import { describe, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;

const add = (p: RunContext, amount: number) => (p.vars.total = Number(p.vars.total ?? 0) + amount);
const orderOf = (code: Code) => workflow("order", { version: 1 }, async (p) => (await code(p), p.vars));

async function work(code: Code, warn?: (text: string) => void): Promise<void> {
  const worker = quietWorker({ workflows: [orderOf(code)], cached: 0, ...(warn && { warn }) });
  await cluster.advance("3h");
  await worker.stop();
}

const paused = {
  Status: "paused",
  Problem: { Message: expect.stringMatching(/A step has changed p\.vars\.total/) as unknown },
};

test.for<[string, Code]>([
  ["a step", (p) => p.step("pay", () => add(p, 1))],
  ["one of parallel steps", (p) => Promise.all([p.step("look", () => 1), p.step("pay", () => add(p, 1))])],
  ["a step of an item", (p) => p.map([1, 2], (n, p) => p.step("pay", () => add(p, n)))],
  ["a step of an iteration", (p) => p.loop(0, async (_, p) => p.done(await p.step("pay", () => add(p, 1))))],
  ["a step that fails", (p) => p.step("pay", () => Promise.reject(new Failure(`${add(p, 1)}`))).then(null, () => null)],
  ["a failed attempt", (p) => p.step("pay", ({ attempt }) => attempt > 1 || Promise.reject(new Error(`${add(p, 1)}`)))],
  [
    "a step, through an object that the code has put there,",
    (p) => {
      const total = (p.vars.total = [1]);
      return p.step("pay", () => total.push(2));
    },
  ],
])("%s pauses the run if it changes a variable", async ([, code]) => {
  const run = await cluster.client.start("order", null);
  await work(code);
  expect(await run.get()).toMatchObject(paused);
});

test("a step may read the variables", async () => {
  const run = await cluster.client.start("order", null);
  await work(async (p) => add(p, await p.step("pay", () => Number(p.vars.total ?? 7))));
  expect(await run.get()).toMatchObject({ Output: { total: 7 } });
});

test("a resume pauses again until the step is corrected, and never executes it again", async () => {
  let charges = 0;
  const charge = () => (charges++, 30);
  const run = await cluster.client.start("order", null);
  const wrong: Code = (p) => p.step("pay", () => add(p, charge()));
  await work(wrong);
  await run.resume();
  await work(wrong);
  expect(await run.get()).toMatchObject(paused);

  await run.resume();
  await work(async (p) => add(p, await p.step("pay", charge)));
  expect([await run.get(), charges]).toMatchObject([{ Output: { total: 30 } }, 1]);
});

test("a change during a refused commit pauses the run too", async () => {
  await cluster.client.closeChannel("done");
  const { promise: isRefused, resolve } = Promise.withResolvers<void>();
  const run = await cluster.client.start("order", null);
  const code: Code = async (p) => {
    const paying = p.step("pay", () => isRefused.then(() => add(p, 1)));
    await p.step("wait", () => null);
    try {
      p.close("done");
    } catch {
      await p.step("tell", () => resolve());
    }
    await paying;
  };
  await work(code);
  expect(await run.get()).toMatchObject(paused);
});

test("a replay that ends with other variables than the run had gets a warning without their values", async () => {
  let executions = 0;
  const warnings: string[] = [];
  await cluster.client.start("order", null);
  const code: Code = (p) => ((p.vars.token = `secret ${executions++}`), p.sleep("1h"));
  await work(code, (text) => warnings.push(text));
  expect(warnings).toEqual([expect.stringMatching(/a replay has given p\.vars\.token another value/)]);
  expect(warnings[0]).not.toContain("secret");
});

describe("the retry of a run with loops", () => {
  const thrice = (p: RunContext, change: () => unknown) =>
    p.loop<number, null>(0, async (n, p) => (await p.sleep("1m"), change(), n === 2 ? p.done(null) : n + 1));
  const later = (p: RunContext, time: "10s" | "90s", change: () => unknown) =>
    p.go((p) =>
      p
        .sleep(time)
        .then(change)
        .then(() => null),
    );
  const beside = (p: RunContext, change: () => unknown) => p.go((p) => thrice(p, change));

  async function failedAfter(code: Code) {
    const run = await cluster.client.start("order", null);
    await work(async (p) => (await code(p), p.step("ship", () => Promise.reject(new Failure("down")))));
    return run;
  }

  test.for<[string, Code]>([
    ["two loops", (p) => p.map([1, 2], (n, p) => thrice(p, () => add(p, n)))],
    [
      "a loop, and then other code,",
      (p) => Promise.all([beside(p, () => add(p, 1)), later(p, "90s", () => add(p, 5))]),
    ],
    [
      "other code, and then a loop,",
      (p) => Promise.all([beside(p, () => add(p, 1)), later(p, "10s", () => add(p, 5))]),
    ],
  ])("needs force if %s have changed one variable", async ([, code]) => {
    const run = await failedAfter(code);
    await expect(run.retry()).rejects.toThrow(/p\.vars\.total.*"force"/);
    expect(await run.retry({ force: true })).toBe(true);
  });

  test.for<[string, Code]>([
    [
      "code before and after the loop changes its variable",
      async (p) => (add(p, 1), await thrice(p, () => add(p, 1)), add(p, 1)),
    ],
    [
      "parallel code changes another variable",
      (p) => Promise.all([beside(p, () => add(p, 1)), later(p, "90s", () => (p.vars.note = 1))]),
    ],
    [
      "each of several loops changes its own member",
      (p) => {
        const done: Record<string, number> = (p.vars.done = {});
        return p.map(["a", "b"], (key, p) => thrice(p, () => (done[key] = (done[key] ?? 0) + 1)));
      },
    ],
  ])("needs no force if %s", async ([, code]) => {
    expect(await (await failedAfter(code)).retry()).toBe(true);
  });
});
