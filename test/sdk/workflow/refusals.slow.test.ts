/**
 * What the service refuses or JSON loses in variables, migrations and details, and values that have too many parts.
 */
import { describe, expect, test } from "vitest";
import { encrypted, Failure, object, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const quiet = { warn: () => undefined };
const deep = (levels: number): unknown => (levels === 0 ? 1 : [deep(levels - 1)]);
const echo = workflow("echo", { version: 1 }, (_, value: unknown) => Promise.resolve(value));
const deadlock: Record<string, unknown> = {};
deadlock["self"] = deadlock;
const wrong: [string, unknown, RegExp][] = [
  ["a RegExp", /x/, /an instance of RegExp/],
  ["a cycle", deadlock, /a cycle/],
  ["what is nested too deeply", deep(70), /more than 58 levels/],
];

describe("W30 W33 in a variable", () => {
  test.each(wrong)("%s pauses the run with name and line, and no step runs again", async (_, value, message) => {
    let [charges, shown] = [0, value];
    const { id, result } = await start(async (p) => {
      await p.step("charge", () => ++charges);
      p.vars["order"] = { total: shown };
      await p.sleep("1s");
    }, quiet);
    await cluster.untilQuiescent();
    const { PausedReason } = await cluster.client.getState(id);
    expect(PausedReason).toMatch(message);
    expect(PausedReason).toMatch(/^bug: p\.vars\.order .*refusals\.slow\.test\.ts:\d+/);
    expect((await cluster.client.run(id).get()).Problem?.Message).toMatch(/^p\.vars\.order /);
    shown = 30;
    await cluster.client.resumeState(id);
    await cluster.complete(result());
    expect([charges, await cluster.client.run(id).vars()]).toEqual([1, { order: { total: 30 } }]);
  });

  test.each(wrong)("%s fails the message, and the object goes on", async (_, value, message) => {
    const show = (o: RunContext, isWrong: boolean) => void (o.vars[isWrong ? "wrong" : "right"] = isWrong ? value : 1);
    const box = object("box", { version: 1 }, { initial: () => 0, handlers: { show } });
    quietWorker({ workflows: [...box.workflows] });
    const call = async (isWrong: boolean) => (await cluster.client.start(box.of("1").show, isWrong)).result();
    await expect(cluster.complete(call(true))).rejects.toThrow(message);
    await cluster.complete(call(false));
    expect(await cluster.client.run("box/1").vars()).toEqual({ right: 1 });
  });

  test("what is never stored does no harm", async () => {
    const { id, result } = await start(async (p) => {
      Object.assign(p.vars, { share: null, count: /x/, render: () => "" });
      p.vars["count"] = 1;
      await p.sleep("1s");
      p.vars["count"] = 2;
    });
    await cluster.untilQuiescent();
    await cluster.complete(result());
    expect(await cluster.client.run(id).vars()).toEqual({ share: null, count: 2 });
  });
});

test.each(wrong)("W30 a failure arrives with %s in its details", async (_, value) => {
  const { result } = await start(() => {
    throw new Failure("declined", { details: { order: 17, value } });
  }, quiet);
  const { message, details } = await failureOf(cluster.complete(result()));
  expect([message, details]).toMatchObject(["declined", { order: 17 }]);
});

test("W33 details keep their types", async () => {
  const details = { id: 2n ** 60n, big: 2 ** 60, totals: new Map([["a", 1]]), tags: new Set(["x"]) };
  const { result } = await start(() => Promise.reject(new Failure("no", { details })), quiet);
  expect((await failureOf(cluster.complete(result()))).details).toEqual(details);
});

test.each(["input", "carry"])("W33 a migration that gives a WeakMap as the %s pauses the run", async (part) => {
  const run = (p: RunContext) => p.loop(0, (_, p) => p.recv<number>("in"));
  const first = workflow("cart", { version: 1 }, run);
  const worker = quietWorker({ workflows: [first] });
  const { id } = await cluster.client.start(first, null);
  await cluster.untilQuiescent();
  await worker.stop();
  quietWorker({
    workflows: [workflow<unknown>("cart", { version: 2, migrate: () => ({ [part]: new WeakMap() }) }, run)],
  });
  await cluster.client.send("in", 1);
  await cluster.untilQuiescent();
  expect((await cluster.client.getState(id)).PausedReason).toMatch(new RegExp(`the ${part} .* an instance of WeakMap`));
});

test("a codec writes what the service would refuse", async () => {
  const codec = encrypted(new Uint8Array(16));
  const all = workflow("all", { version: 1 }, async (p) => {
    const value = await p.call(echo, await p.step("make", () => [2 ** 60, deep(70)]));
    return p.loop(value, async (carry, p) => (await p.sleep(1), p.done(carry)));
  });
  quietWorker({ workflows: [all, echo], codec });
  const client = cluster.newClient({ codec });
  expect(await cluster.complete((await client.start(all)).result())).toEqual([2 ** 60, deep(70)]);
});

describe("W30 more values than the service takes", () => {
  const many = Array<number>(60_000).fill(0);

  test.each<[string, (p: RunContext, make: () => number[]) => PromiseLike<unknown>]>([
    [
      "the input of echo/1",
      async (p, make) => (await p.step("count", () => make().length), p.call(echo, many, { id: "1" })),
    ],
    [
      "the input of echo/2",
      async (p, make) => (await p.step("count", () => make().length), p.spawn(echo, many, { id: "2" })),
    ],
  ])("are thrown where the code asked, also in a replay: %s", async (part, run) => {
    let made = 0;
    const { result } = await start(async (p) => {
      const { code, message } = await failureOf(run(p, () => (made++, many)));
      await p.sleep("1s");
      return { code, message };
    }, quiet);
    const message = expect.stringMatching(new RegExp(`^${part} .*has 600\\d\\d values`)) as string;
    expect([await cluster.complete(result()), made]).toEqual([{ code: "not_durable", message }, 1]);
  });

  test.each<[string, (p: RunContext) => PromiseLike<unknown>]>([
    ["the carry of loop 1", (p) => p.loop(many, (_, p) => p.recv<number[]>("in"))],
    ["what 1 sends", (p) => p.send("out", many)],
    ["its result", () => Promise.resolve([many, many])],
  ])("pause the run until the code or the limit is changed: %s", async (part, run) => {
    const { id } = await start(run, quiet);
    await cluster.untilQuiescent();
    expect((await cluster.client.getState(id)).PausedReason).toMatch(new RegExp(`: ${part} has \\d+ values`));
  });
});

test("a step that runs while the service refuses a commit does not begin again", async () => {
  const ends: (() => void)[] = [];
  let isRefused = false;
  await cluster.client.closeChannel("shut");
  const { result } = await start(async (p) => {
    const slow = p.go((p) => p.step("slow", () => new Promise<void>((end) => ends.push(end))));
    await p.step("quick", () => 1);
    await failureOf(Promise.resolve().then(() => p.close("shut")));
    await p.step("tell", () => void (isRefused = true));
    await slow;
  });
  await until(() => isRefused);
  expect(ends).toHaveLength(1);
  ends[0]?.();
  await result();
});
