/**
 * Values that JSON or the service cannot keep: refused at the line that made them.
 */
import { describe, expect, test } from "vitest";
import type { Json } from "../../../sdk/client.js";
import { activity, Failure, implement, object, workflow, type RunContext } from "../../../sdk/sdk.js";
import { cluster, failureOf, start, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

const deep = (levels: number): unknown => (levels === 0 ? 1 : [deep(levels - 1)]);
const echo = workflow("echo", { version: 1 }, (_, value: unknown) => Promise.resolve(value));

/** What a run is told that gives `value` to a step, a send, a call, a close and a loop, and then ends with it. */
async function errorsOf(value: unknown) {
  const places: ((p: RunContext) => PromiseLike<unknown>)[] = [
    (p) => p.step("make", () => value),
    async (p) => p.send("out", value),
    async (p) => p.call(echo, value),
    (p) => Promise.resolve().then(() => p.close("out", value as Json)),
    (p) => p.loop<unknown>(0, (n, p) => Promise.resolve(n === 0 ? value : p.done())),
  ];
  let errors: Failure[] = [];
  const { result } = await start(
    async (p) => {
      const found: Failure[] = [];
      for (const place of places) found.push(await failureOf(place(p)));
      errors = found;
      return value;
    },
    { warn: () => undefined },
  );
  const last = await failureOf(cluster.complete(result()));
  return [...errors, last].map(({ code, message }) => ({ code, message }));
}

describe("refused", () => {
  test.each<[string, unknown, RegExp]>([
    ["a Map in an object", { totals: new Map() }, /a Map \(at "totals"\)/],
    ["a Set in a list", [new Set()], /a Set/],
    ["a Promise that lacks an await", { total: Promise.resolve(1) }, /a Promise/],
    ["a regular expression", { pattern: /x/ }, /a RegExp/],
    ["numbers in a typed array", { photo: new Uint16Array(3) }, /a Uint16Array/],
    ["NaN", { share: 0 / 0 }, /NaN \(at "share"\)/],
    ["Infinity", 1 / 0, /Infinity/],
    ["an invalid date", { at: new Date(NaN) }, /an invalid Date/],
  ])("W14 W33 %s, in steps, sends, calls, carries, results, and by clients", async (_, value, message) => {
    const error = { code: "not_durable", message: expect.stringMatching(message) as string };
    expect(await errorsOf(value)).toEqual(Array(6).fill(error));
    const byClient = { ...error, code: "bad_request" };
    await expect(cluster.client.start(echo, value)).rejects.toMatchObject(byClient);
    await expect(cluster.client.send("out", value)).rejects.toMatchObject(byClient);
    await expect(cluster.client.closeChannel("out", value as Json)).rejects.toMatchObject(byClient);
  });

  test.each<[string, unknown, RegExp]>([
    ["integers beyond 2^53", { id: 2 ** 60 }, /beyond 2\^53/],
    ["what is nested too deeply", deep(60), /deeper than 58 levels/],
  ])("W30 %s, which the service refuses", async (_, value, message) => {
    const error = { code: "not_durable", message: expect.stringMatching(message) as string };
    expect(await errorsOf(value)).toEqual(Array(6).fill(error));
  });
});

test("kept: what is ordinary, dates, errors with their message", async () => {
  const value = {
    gone: undefined,
    list: [undefined, null],
    at: new Date(0),
    deep: deep(55),
    error: new TypeError("no"),
  };
  const { result } = await start((p) => p.step("make", () => value), { warn: () => undefined });
  const kept = { list: [null, null], at: new Date(0), deep: deep(55) };
  expect(await result()).toEqual({ ...kept, error: { name: "TypeError", message: "no" } });
});

test("W33 a step may return a whole Set that nobody needs; to use it is an error, also after a crash", async () => {
  const seen = new Set<string>();
  const { result } = await start(async (p) => {
    const value = await p.step("see", () => seen.add("a"));
    await p.sleep("1s");
    return failureOf(Promise.resolve().then(() => value.size)).then(({ message }) => message);
  });
  await cluster.advance("1m");
  expect(await result()).toBe("the result of step see is a Set, which JSON cannot hold");
});

test("a failure of a step arrives, whatever its details are", async () => {
  const deadlock: Record<string, unknown> = { status: 500 };
  deadlock["self"] = deadlock;
  const { result } = await start((p) => {
    const fail = () => Promise.reject(new Failure("no answer", { code: "down", details: deadlock as never }));
    return failureOf(p.step("ask", fail)).then(({ code }) => code);
  });
  expect(await result()).toBe("down");
});

test.each<[string, (p: RunContext) => unknown, RegExp]>([
  ["an invalid date", (p) => p.at(new Date(NaN)), /not a time: Invalid Date/],
  ["a time without a zone", (p) => p.at("2031-03-30T02:30:00"), /not a time: 2031-03-30T02:30:00; .*zone/],
  ["no duration", (p) => p.after(String("soon")), /not a duration: "soon"/],
])("W30 %s pauses the run at its line", async (_, wrong, message) => {
  const { id } = await start(async (p) => void (await (wrong(p) as Promise<void>)), { warn: () => undefined });
  await cluster.untilQuiescent();
  const { Status, PausedReason } = await cluster.client.getState(id);
  expect(Status).toBe("paused");
  expect(PausedReason).toMatch(message);
  expect(PausedReason).toMatch(/\(values\.test\.ts:\d+\)/);
});

test("W34 Infinity means no limit, for activities, steps and workers", async () => {
  const endless = { timeout: Infinity, heartbeat: Infinity, retry: { attempts: Infinity, max: Infinity } };
  const flaky = activity<number, number>("limits", "flaky", endless);
  let attempts = 0;
  const fail = (n: number) => {
    if (++attempts % 12 !== 0) throw new Error("not yet");
    return n;
  };
  const worker = cluster.worker({ activities: [implement(flaky, fail)], grace: Infinity, linger: 0 });
  const { result } = await start(async (p) => [await p.call(flaky, 1), await p.step("flaky", () => fail(2), endless)]);
  expect(await cluster.complete(result())).toEqual([1, 2]);
  await worker.stop();
  expect(() => activity("limits", "wrong", { timeout: "soon" })).toThrow('not a duration: "soon"');
  expect(() => cluster.worker({ lease: Infinity })).toThrow("not a duration: Infinity");
});

test("W14 undefined is undefined, also after a replay", async () => {
  const take = activity<{ a: 1 } | undefined, number | undefined>("lists", "take");
  const slot = object("slot", { version: 1 }, { initial: () => 0, handlers: { get: (_, input?: number) => input } });
  const seen: unknown[] = [];
  const all = workflow("all", { version: 1 }, async (p, input: number | undefined) => {
    const promise = p.promise<number | undefined>();
    p.resolve(promise.id, undefined);
    const values = {
      input,
      step: await p.step("find", () => new Map<string, number>().get("nobody")),
      call: await p.call(echo, undefined),
      activity: await p.call(take, undefined),
      object: await p.call(slot.of("1").get, undefined),
      promise: await promise,
      loop: await p.loop(0, (_, p) => Promise.resolve(p.done())),
      carry: await p.loop<number | undefined, boolean>(1, (n, p) =>
        Promise.resolve(n === 1 ? undefined : p.done(n === undefined)),
      ),
      null: await p.step("find null", () => null),
    };
    seen.push(values);
    await p.sleep("1 day");
  });
  const options = { workflows: [all, echo, ...slot.workflows], activities: [implement(take, (input) => input?.a)] };
  const first = cluster.worker(options);
  const started = await cluster.client.start(all, undefined);
  await cluster.advance("1 hour");
  first.kill();
  cluster.worker(options);
  expect(await cluster.complete(started.result())).toBeUndefined();
  const nothing = { input: undefined, step: undefined, call: undefined, activity: undefined, object: undefined };
  const right = { ...nothing, promise: undefined, loop: undefined, carry: true, null: null };
  expect(seen).toStrictEqual([right, right]);
});
