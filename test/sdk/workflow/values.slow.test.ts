/**
 * Values that JSON or the service cannot keep: refused at the line that made them. ../values/ has those that are kept.
 */
import { describe, expect, expectTypeOf, test } from "vitest";
import type { Json } from "../../../sdk/client.ts";
import { activity, Failure, implement, object, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, failureOf, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const quiet = { warn: () => undefined };
const deep = (levels: number): unknown => (levels === 0 ? 1 : [deep(levels - 1)]);
const echo = workflow("echo", { version: 1 }, (_, value: unknown) => Promise.resolve(value));

class Purse {
  readonly #cents = 3000;
  readonly currency = "EUR";
  total(): number {
    return this.#cents;
  }
}

class Cart {
  readonly items = [1];
  get count(): number {
    return this.items.length;
  }
}

const cycle: Record<string, unknown> = {};
cycle["self"] = cycle;

const unstorable: [string, unknown][] = [
  ["an instance of Promise at total", { total: Promise.resolve(1) }],
  ["an instance of RegExp at 0.pattern", [{ pattern: /x/ }]],
  ["an instance of Uint16Array", new Uint16Array(3)],
  ["an invalid Date at at", { at: new Date(NaN) }],
  ["an instance of Response", new Response("secret")],
  ["an instance of Purse with private fields or getters", new Purse()],
  ["an instance of Cart with private fields or getters", new Cart()],
  ["a function at 0", [() => 1]],
  ["a symbol", Symbol("secret")],
  ["a cycle", cycle],
  ["a getter or a conversion that throws", { toJSON: () => JSON.parse("secret") as unknown }],
];

const places: [string, (p: RunContext, value: unknown) => unknown][] = [
  ["what is sent", (p, value) => p.send("out", value)],
  ["the input of a run", (p, value) => p.call(echo, value)],
  ["the value of a close", (p, value) => p.close("out", value)],
  ["a signal", (p, value) => p.run(p.info.id).tell("in", value)],
  ["the carry of a loop", (p, value) => p.loop<unknown>(value, (_, p) => Promise.resolve(p.done()))],
];

async function reasonOf(id: string): Promise<string | undefined> {
  await cluster.advance("1h");
  return (await cluster.client.getState(id)).PausedReason;
}

describe("refused", () => {
  test.each(unstorable)("W14 W33 %s pauses a run, and a client throws", async (obstacle, value) => {
    const { id } = await start(() => Promise.resolve(value), quiet);
    const reason = await reasonOf(id);
    expect(reason).toContain(`the result of the run cannot be stored, because it has ${obstacle}`);
    expect(reason).not.toContain("secret");
    const error = { code: "bad_request", message: expect.stringContaining(obstacle) as string };
    await expect(cluster.client.start(echo, value)).rejects.toMatchObject(error);
    await expect(cluster.client.send("out", value)).rejects.toMatchObject(error);
    await expect(cluster.client.closeChannel("out", value as Json)).rejects.toMatchObject(error);
  });

  test.each(places)("W30 the code cannot catch the refusal of %s", async (what, give) => {
    const effects: string[] = [];
    const { id } = await start(async (p) => {
      await failureOf((async () => await give(p, deep(60)))());
      await p.step("refund", () => void effects.push("refund"));
    }, quiet);
    expect(await reasonOf(id)).toMatch(
      new RegExp(`${what} cannot be stored.*than 58 levels.*values.slow.test.ts:\\d+`),
    );
    expect(effects).toEqual([]);
  });
});

describe("the result of a step that cannot be stored", () => {
  test.each(unstorable)("W33 does no harm if the code does not use it: %s", async (_, value) => {
    let calls = 0;
    const { result } = await start(async (p) => {
      await p.step("notify", () => (calls++, value));
      await p.sleep("1s");
      return calls;
    });
    expect(await cluster.complete(result())).toBe(1);
  });

  test("keeps its other parts", async () => {
    const { result } = await start(async (p) => {
      const { id } = await p.step("charge", () => ({ id: 17n, response: new Response() }));
      await p.sleep("1s");
      return id;
    });
    expect(await cluster.complete(result())).toBe(17n);
  });

  const charge = activity<null, Response>("bank", "charge");
  test.each<[string, (p: RunContext, make: () => Response) => PromiseLike<unknown>]>([
    ["the code", async (p, make) => (await p.step("charge", make)).ok],
    ["a later step", (p, make) => p.step("charge", make).then((made) => p.step("read", () => made.status))],
    ["a child", async (p, make) => p.call(echo, [await p.step("charge", make)])],
    ["the caller of an activity", async (p) => (await p.call(charge, null)).status],
  ])("pauses the run if %s uses it, and nothing is refunded or repeated", async (_, use) => {
    const effects: string[] = [];
    const make = () => (effects.push("charge"), new Response());
    const run = async (p: RunContext) => {
      await failureOf(use(p, make));
      await p.step("refund", () => void effects.push("refund"));
    };
    const { id } = await start(run, { ...quiet, activities: [implement(charge, make)] });
    expect(await reasonOf(id)).toMatch(/an instance of Response.*values\.slow\.test\.ts:\d+/);
    await cluster.client.resumeState(id);
    expect(await reasonOf(id)).toContain("an instance of Response");
    expect(effects).toEqual(["charge"]);
  });

  test.each<[string, unknown]>([
    ["bytes", "x".repeat(5 * 1024 * 1024)],
    ["values", Array<number>(60_000).fill(0)],
  ])("pauses its run or its task if it has too many %s", async (_, value) => {
    const read = activity<null, unknown>("files", "read");
    const box = object(
      "box",
      { version: 1 },
      { initial: () => 0, handlers: { read: (o) => o.step("read", () => value) } },
    );
    const own = workflow("own", { version: 1 }, (p) => p.step("read", () => value).then(() => p.sleep("1s")));
    cluster.worker({ workflows: [own, ...box.workflows], activities: [implement(read, () => value)], ...quiet });
    await cluster.client.start(box.of("1").read, null);
    const ids = [(await cluster.client.start(own, null)).id, (await cluster.client.start(read, null)).id, "box/1"];
    for (const id of ids) expect([id, await reasonOf(id)]).toEqual([id, expect.stringMatching(/^too_large/)]);
  });
});

test("an instance of another class comes back as its fields or its toJSON, and its type says so", async () => {
  class Point {
    readonly x = 1;
    readonly at = new Date(0);
    moved(): number {
      return this.x + 1;
    }
  }
  const { result } = await start(async (p) => {
    const value = await p.step("make", () => ({
      point: new Point(),
      price: { toJSON: (): string => "1.10" },
      gone: undefined,
    }));
    expectTypeOf(value).toEqualTypeOf<{
      point: { readonly x: 1; readonly at: Date };
      price: string;
      gone: undefined;
    }>();
    return value;
  });
  expect(await result()).toStrictEqual({ point: { x: 1, at: new Date(0) }, price: "1.10" });
});

test("a failure of a step arrives, whatever its details are", async () => {
  const deadlock: Record<string, unknown> = { status: 500 };
  deadlock["self"] = deadlock;
  const { result } = await start((p) => {
    const fail = () => Promise.reject(new Failure("no answer", { code: "down", details: deadlock }));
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
  expect(PausedReason).toMatch(/\(values\.slow\.test\.ts:\d+\)/);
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
  expect(() => activity("limits", "wrong", { timeout: "soon" })).toThrow("`timeout` must be a duration");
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
