/**
 * Errors in process code that are no outcome: the run is paused with the line, and continues when it is mended.
 */
import { describe, expect, test } from "vitest";
import { channel, Failure, replay, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

interface Order {
  readonly customer?: { readonly name: string };
}

const order = (run: (p: RunContext, order: Order) => PromiseLike<unknown>) =>
  workflow<Order, unknown>("order", { version: 1 }, run);

/** Runs `buggy` until it is paused, then `mended`. `charges` counts a step that both do first. */
async function mend(code: (p: RunContext, length: () => number) => PromiseLike<unknown>) {
  let charges = 0;
  const make = (length: (order: Order) => number) =>
    order(async (p, input) => {
      await p.step("charge", () => ++charges);
      return code(p, () => length(input));
    });
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const first = cluster.worker({ workflows: [make((input) => (input as Required<Order>).customer.name.length)], warn });
  const { id } = await cluster.client.start(
    order(() => Promise.resolve()),
    {},
    { id: "1" },
  );
  await cluster.advance("1h");
  const paused = await cluster.client.getState(id);
  first.kill();
  cluster.worker({ workflows: [make((input) => input.customer?.name.length ?? 0)] });
  await cluster.client.resumeState(id);
  const result = await cluster.complete(cluster.client.run(id).result());
  return { paused, warnings, result, charges };
}

describe("W19 an error that is no Failure pauses the run, and no step runs again when it is mended", () => {
  test.each<[string, (p: RunContext, length: () => number) => PromiseLike<unknown>]>([
    ["at once after a step", (_, length) => Promise.resolve().then(length)],
    ["later", (p, length) => p.sleep("1m").then(length)],
    ["in a branch", (p, length) => p.go((p) => p.sleep("1m").then(length))],
    [
      "in a branch that nobody awaits",
      (p, length) => (void p.go(() => Promise.resolve().then(length)), p.sleep("1m").then(() => 0)),
    ],
    ["in a loop", (p, length) => p.loop(0, async (n, p) => (await p.step("n", () => n), p.done(length())))],
  ])("%s", async (_, code) => {
    const { paused, warnings, result, charges } = await mend(code);
    expect(paused.Status).toBe("paused");
    expect(paused.PausedReason).toMatch(/^its code threw TypeError: Cannot read .*'name'\) \(bugs\.test\.ts:\d+\) at /);
    expect(warnings).toEqual([
      expect.stringMatching(
        /^run order\/1 \(version 1\) is paused: its code threw TypeError: .+ \(bugs\.test\.ts:\d+\) \(bug\)$/,
      ),
    ]);
    expect([result, charges]).toEqual([0, 1]);
  });
});

test("a value that does not fit the schema of a channel pauses its run, and reaches later code that catches the error", async () => {
  const whole = {
    validate: (value: unknown) =>
      Number.isInteger(value) ? { value: value as number } : { issues: [{ message: "not whole" }] },
  };
  const items = channel<number>("items", { "~standard": { version: 1, vendor: "test", ...whole } });
  const cart = (next: (p: RunContext) => PromiseLike<number>) =>
    workflow<null, number>("cart", { version: 1 }, async (p) => (await next(p)) + (await next(p)));
  const first = cluster.worker({ workflows: [cart((p) => p.recv(items))], warn: () => undefined });
  const { id } = await cluster.client.start(cart(() => Promise.resolve(0)));
  await cluster.client.send("items", 0.5, { wait: "1m" });
  await cluster.advance("1s");
  expect(await cluster.client.getState(id)).toMatchObject({ Status: "paused" });
  first.kill();
  cluster.worker({ workflows: [cart((p) => p.recv(items).catch(() => 100))] });
  await cluster.client.run(id).resume();
  await cluster.complete(cluster.client.send("items", 7, { wait: "1m" }));
  expect(await cluster.complete(cluster.client.run(id).result())).toBe(107);
});

test("a bug in a loop is still one when it was caught, stored, and thrown again", async () => {
  const late = order((p) =>
    p
      .loop(0, () => Promise.reject(new TypeError("late")))
      .then(null, (error: unknown) => p.sleep("1m").then(() => Promise.reject(error as Error))),
  );
  cluster.worker({ workflows: [late], cached: 0, warn: () => undefined });
  const { id } = await cluster.client.start(late, {});
  await cluster.advance("1h");
  const { Status, PausedReason } = await cluster.client.getState(id);
  expect(Status).toBe("paused");
  expect(PausedReason).toMatch(/^its code threw TypeError: late \(bugs\.test\.ts:\d+\) at /);
});

test("the caller is told soon, and a replay shows the line", async () => {
  const buggy = order((_, { customer }) => Promise.resolve((customer as { name: string }).name));
  cluster.worker({ workflows: [buggy], warn: () => undefined });
  const started = await cluster.client.start(buggy, {});
  const told = started.result().then(null, (error: unknown) => error);
  await cluster.advance("2s");
  expect(await told).toMatchObject({
    code: "not_ready",
    message: expect.stringContaining("TypeError: Cannot read") as string,
  });
  const { error } = await replay(buggy, await cluster.client.getState(started.id));
  expect(error).toMatchObject({ code: "bug", message: expect.stringMatching(/\(bugs\.test\.ts:\d+\)/) as string });
});

test("outcomes end the run as before: a Failure, and what p itself throws", async () => {
  const ends = order(async (p, { customer }) => {
    if (customer) throw new Failure("sold out", { code: "sold_out" });
    await p.recv("closed");
  });
  cluster.worker({ workflows: [ends] });
  await cluster.client.closeChannel("closed");
  const codes = [];
  for (const input of [{ customer: { name: "Ada" } }, {}]) {
    const started = await cluster.client.start(ends, input);
    codes.push(await started.result().then(null, ({ code }: Failure) => code));
  }
  expect(codes).toEqual(["sold_out", "closed"]);
});

describe("a run with a bug is corrected and cancelled, while a parallel step", () => {
  async function effectsOf(branch: (p: RunContext, step: (name: string) => Promise<unknown>) => Promise<unknown>) {
    const effects: string[] = [];
    const make = (hasBug: boolean) =>
      order(async (p) => {
        const step = async (name: string) => p.step(name, () => void effects.push(name));
        await step("charge");
        p.defer(() => step("refund"));
        const reserve = async () => {
          await step("reserve");
          if (hasBug) throw new TypeError("a bug");
        };
        await Promise.all([reserve(), branch(p, step)]);
        await step("ship");
      });
    const first = cluster.worker({ workflows: [make(true)], warn: () => undefined });
    const run = await cluster.client.start(make(true), {});
    await cluster.advance("1m");
    first.kill();
    cluster.worker({ workflows: [make(false)], warn: () => undefined });
    await run.cancel();
    await cluster.advance("1h");
    return effects;
  }

  test("has failed: the cancellation stops its catch, and the run does not continue", async () => {
    const effects = await effectsOf(async (p, step) => {
      try {
        await p.step("card", () => {
          throw new Failure("declined", { code: "declined" });
        });
      } catch (error) {
        if ((error as Failure).code !== "declined") throw error;
        await step("invoice");
      }
    });
    expect(effects).toEqual(["charge", "reserve", "refund"]);
  });

  test("has returned behind the bug: the code gets its result, and compensates it", async () => {
    const effects = await effectsOf((p, step) => step("lock").then(() => p.defer(() => step("unlock"))));
    expect(effects).toEqual(["charge", "reserve", "lock", "unlock", "refund"]);
  });
});
