/**
 * New code for runs that wait: one more case in an endless loop, and keyed objects.
 */
import { describe, expect, test } from "vitest";
import { newData } from "../../../sdk/values/start.ts";
import { Registry } from "../../../sdk/worker/registry.ts";
import {
  object,
  workflow,
  replay,
  type Codec,
  type LoopContext,
  type LoopDone,
  type ObjectContext,
} from "../../../sdk/sdk.ts";
import type { DefinitionRef } from "../../../sdk/client.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Body = (n: number, p: LoopContext) => Promise<number | LoopDone<number>>;

/** A cart in a loop of the main function, in a branch, and in a loop within a loop. */
const places = {
  "a loop": (version: number, body: Body) => workflow<null, number>("cart", options(version), (p) => p.loop(0, body)),
  "a branch": (version: number, body: Body) =>
    workflow<null, number>("cart", options(version), async (p) => {
      const branch = p.go((p) => p.loop(0, body));
      await p.recv("go on");
      return branch;
    }),
  "a loop within a loop": (version: number, body: Body) =>
    workflow<null, number>("cart", options(version), (p) =>
      p.loop(0, async (_, p) => {
        await p.step("once", () => 1);
        return p.done(await p.loop(0, body));
      }),
    ),
};

function options(version: number) {
  return { version, ...(version > 1 && { migrate: () => ({}) }) };
}

const add: Body = async (n, p) => n + (await p.recv<number>("add"));
const addOrCheckOut: Body = async (n, p) => {
  const r = await p.select({ late: p.after("30 days"), checkout: p.recv("checkout"), add: p.recv<number>("add") });
  return r.tag === "add" && r.ok ? n + r.value : p.done(n);
};

test.each(Object.entries(places))("W4 %s that waits takes new code, and loses no event", async (_, cart) => {
  await cluster.client.makeChannel("go on", 1);
  const old = cluster.worker({ workflows: [cart(1, add)] });
  const started = await cluster.client.start(cart(1, add), null);
  await cluster.client.send("add", 1, { wait: "1s" });
  await cluster.advance("5s");
  await old.stop();
  await cluster.client.send("add", 10, { wait: "1s" });
  await cluster.client.send("go on", null);
  cluster.worker({ workflows: [cart(2, addOrCheckOut)] });
  await cluster.client.send("add", 100, { wait: "1s" });
  await cluster.client.send("checkout", null, { wait: "1s" });
  expect(await started.result()).toBe(111);
});

test("a replay shows whether waiting runs take new code, and where they wait then", async () => {
  const cart = places["a loop"];
  cluster.worker({ workflows: [cart(1, add)] });
  const started = await cluster.client.start(cart(1, add), null);
  await cluster.untilQuiescent();
  const { mismatch, trace } = await replay(cart(2, addOrCheckOut), await cluster.client.getState(started.id));
  expect(mismatch).toBeUndefined();
  expect(trace.map(({ is }) => is)).toEqual(["loop", "time | recv checkout | recv add"]);
});

test.each([
  ["2", "10", true],
  ["1.9", "1.10", true],
  ["2026-12-24", "3", false],
  ["b", "a", false],
])("code of version %s is older than %s: %s", (version, than, isOlder) => {
  const registry = new Registry([{ name: "cart", version, migrate: () => ({}), run: () => undefined }]);
  const find = () => registry.find(newData({ name: "cart", version: than }, "", { input: null })).workflow.version;
  if (isOlder) expect(find).toThrow(`this worker has only its versions ${version}`);
  else expect(find()).toBe(version);
});

describe("an event of the old code", () => {
  test("waits until the new code asks for it, also if the first new worker dies", async () => {
    const cart = places["a loop"];
    const old = cluster.worker({ workflows: [cart(1, add)] });
    const started = await cluster.client.start(cart(1, add), null);
    await cluster.untilQuiescent();
    old.kill();
    await cluster.client.send("add", 10, { wait: "1s" });
    let attempts = 0;
    const slow: Body = async (_, p) => {
      const first = await p.step("first", () => {
        if (attempts++ > 0) return 1;
        next.kill();
        return new Promise<number>(() => undefined);
      });
      await p.sleep("1h");
      return p.done(first + (await p.recv<number>("add")));
    };
    const next = cluster.worker({ workflows: [cart(2, slow)] });
    await until(() => attempts === 1);
    cluster.worker({ workflows: [cart(2, slow)] });
    await cluster.advance("2h");
    expect(await started.result()).toBe(11);
  });

  test("is taken once if it comes while the run moves", async () => {
    await cluster.client.makeChannel("add", 1);
    const cart = places["a branch"];
    const old = cluster.worker({ workflows: [cart(1, add)] });
    const started = await cluster.client.start(cart(1, add), null);
    await cluster.untilQuiescent();
    old.kill();
    await cluster.client.send("go on", null);
    let puts = 0;
    const codec: Codec = {
      name: "late",
      // The new code has run, and its first commit is on its way.
      encode: async (text) => {
        if (puts++ === 0) await cluster.client.send("add", 10);
        return new TextEncoder().encode(text);
      },
      decode: (bytes) => new TextDecoder().decode(bytes),
    };
    cluster.worker({ workflows: [cart(2, addOrCheckOut)], codec });
    await cluster.untilQuiescent();
    await cluster.client.send("add", 100, { wait: "1s" });
    await cluster.client.send("checkout", null, { wait: "1s" });
    expect(await cluster.newClient({ codec }).run(started.id).result()).toBe(110);
  });

  test.each([
    ["has fired", 31, 1],
    ["goes on", 10, 21],
  ])("may be a timer that %s", async (_, daysBefore, daysAfter) => {
    const renew: Body = async (n, p) => {
      await p.after("30 days");
      return p.done(n + 1);
    };
    const renewOrEnd: Body = async (n, p) => {
      const r = await p.select({ end: p.recv("end"), renew: p.after("30 days") });
      return p.done(r.tag === "renew" ? n + 1 : -1);
    };
    const cart = places["a branch"];
    await cluster.client.makeChannel("go on", 1);
    const old = cluster.worker({ workflows: [cart(1, renew)] });
    const started = await cluster.client.start(cart(1, renew), null);
    await cluster.untilQuiescent();
    old.kill();
    await cluster.advance(`${daysBefore} days`);
    await cluster.client.send("go on", null);
    cluster.worker({ workflows: [cart(2, renewOrEnd)] });
    await cluster.advance(`${daysAfter} days`);
    expect((await cluster.client.getState(started.id)).Status).toBe("done");
    expect(await started.result()).toBe(1);
  });
});

describe("W3 an object", () => {
  const add = (o: ObjectContext<number>, n: number) => (o.state += n);
  const slow = async (o: ObjectContext<number>) => {
    await o.sleep("1h");
    return (o.state += 1);
  };
  const v1 = object("account", { version: 1 }, { initial: () => 0, handlers: { add, slow } });
  const v2 = object(
    "account",
    { version: 2, migrate: ({ state }) => ({ cents: Number(state) * 100 }) },
    {
      initial: () => ({ cents: 0 }),
      handlers: {
        add: (o, n: number) => (o.state.cents += n * 100),
        clear: (o) => (o.state.cents = 0),
      },
    },
  );
  const call = async <I, O>(ref: DefinitionRef<I, O>, input: I) => (await cluster.client.start(ref, input)).result();

  test.each([
    ["the new worker alone", [v2.workflows]],
    ["one worker with both versions", [[...v1.workflows, ...v2.workflows]]],
    ["an old and a new worker", [v1.workflows, v2.workflows]],
  ])("takes new code and keeps its state, with %s", async (_, workers) => {
    const old = cluster.worker({ workflows: v1.workflows });
    expect(await call(v1.of("alice").add, 5)).toBe(5);
    await old.stop();
    for (const workflows of workers) cluster.worker({ workflows, warn: () => undefined });
    expect(await call(v2.of("alice").clear, null)).toBe(0);
    expect(await call(v2.of("alice").add, 2)).toBe(200);
    // A client that has not been deployed yet.
    expect(await call(v1.of("alice").add, 1)).toBe(300);
  });

  test("ends a message with the code that began it, while a worker has it", async () => {
    cluster.worker({ workflows: v1.workflows, warn: () => undefined });
    const begun = await cluster.client.start(v1.of("alice").slow, null);
    await cluster.untilQuiescent();
    cluster.worker({ workflows: v2.workflows, warn: () => undefined });
    const next = await cluster.client.start(v2.of("alice").clear, null);
    await cluster.advance("2h");
    expect(await Promise.all([begun, next].map((one) => one.result()))).toEqual([1, 0]);
  });
});
