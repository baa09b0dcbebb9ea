/**
 * What a run has to do with others: its branches, other runs, promises.
 */
import { describe, expect, test } from "vitest";
import { activity, Failure, implement, workflow } from "../../../sdk/sdk.ts";
import { cluster, failureOf, startAndSettle as start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ seed: 3 });

describe("branches", () => {
  test("run beside each other and may be awaited", async () => {
    const { result } = await start(async (p) => {
      const slow = p.go(async (p) => (await p.sleep("2s"), "slow"));
      const quick = p.go(async (p) => (await p.sleep("1s"), "quick"));
      return [await quick, p.now(), await slow, p.now()];
    });
    const begin = cluster.time.now();
    await cluster.advance("2s");
    expect(await result()).toEqual(["quick", begin + 1000, "slow", begin + 2000]);
  });

  test("end with the run", async () => {
    const { id, result } = await start(async (p) => {
      void p.go(async (p) => p.recv("never"));
      await p.sleep("1s");
    });
    await cluster.advance("1s");
    await result();
    expect(await cluster.client.getState(id)).toMatchObject({ Status: "done", Selects: [] });
    await expect(cluster.client.getChannel("never")).rejects.toMatchObject({ code: "not_found" });
  });

  test("an error that nobody awaits ends the run", async () => {
    const { result } = await start(async (p) => {
      void p.go(async (p) => {
        await p.sleep("1s");
        throw new Failure("broken", { code: "branch" });
      });
      await p.recv("never");
    });
    await cluster.advance("1s");
    await expect(result()).rejects.toMatchObject({ code: "branch", message: "broken" });
  });

  test("an error that is awaited is the awaiter's", async () => {
    const { result } = await start(async (p) => {
      const branch = p.go(async (p): Promise<string> => {
        await p.sleep("1s");
        throw new Failure("broken");
      });
      return branch.then(
        () => "fine",
        (error: Error) => `caught: ${error.message}`,
      );
    });
    await cluster.advance("1s");
    expect(await result()).toBe("caught: broken");
  });
});

describe("other runs", () => {
  const double = workflow("double", { version: 1 }, async (p, n: number) => {
    await p.sleep("1s");
    if (n < 0) throw new Failure("negative", { code: "negative", details: { n } });
    return n * 2;
  });

  test("R26 P15 are called, and their failures thrown", async () => {
    cluster.worker({ workflows: [double] });
    const { result } = await start(async (p) => {
      const calls = [p.call(double, 1), p.call(double, 2)];
      const failed = await p
        .call(double, -1)
        .then(null, (error: Failure) => [error.code, error.message, error.details]);
      return [await calls[0], await calls[1], failed];
    });
    await cluster.advance("1s");
    expect(await result()).toEqual([2, 4, ["negative", "negative", { n: -1 }]]);
  });

  test("are raced against time", async () => {
    cluster.worker({ workflows: [double] });
    const { result } = await start(async (p) => {
      const quick = await p.select({ done: p.call(double, 4), late: p.after("2s") });
      const slow = await p.select({ done: p.call(double, 4), late: p.after("500ms") });
      return [quick.tag === "done" && quick.ok && quick.value, slow.tag];
    });
    await cluster.advance("2s");
    expect(await result()).toEqual([8, "late"]);
  });

  test("R7 are the same one under the same key, and started once", async () => {
    cluster.worker({ workflows: [double] });
    const { result } = await start(async (p) => {
      const first = p.spawn(double, 5, { id: "five" });
      const second = p.spawn(double, 6, { id: "five" });
      return [first.id, await first.result, await second.result, await p.run<number>("double/five").result()];
    });
    await cluster.advance("1s");
    expect(await result()).toEqual(["double/five", 10, 10, 10]);
    expect((await cluster.client.listStates({ prefix: "double/" })).States.length).toBe(1);
  });

  test("are repeated with the same idempotency keys, also in their own children", async () => {
    const charge = activity<null, string>("bank", "charge");
    const order = workflow<null, string[]>("order", { version: 1 }, async (p) => [
      await p.step("key", ({ idempotencyKey }) => idempotencyKey),
      await p.call(charge, null),
    ]);
    cluster.worker({ workflows: [order], activities: [implement(charge, (_, a) => a.idempotencyKey)], cached: 0 });
    const { result } = await start(async (p) => {
      const first = p.spawn(order, null);
      const other = p.spawn(order, null);
      const again = p.spawn(order, null, { keys: first.keys });
      return [await first.result, await again.result, await other.result];
    });
    const [first = [], again, other = []] = await result();
    expect(again).toEqual(first);
    expect(new Set([...first, ...other]).size).toBe(4);
  });
});

describe("promises", () => {
  test("R12 R15 are settled by whoever knows their ID, before or after they are awaited", async () => {
    const { id, result } = await start(async (p) => {
      const [kept, broken, own] = [p.promise<number>(), p.promise(), p.promise<string>()];
      p.vars["kept"] = kept.id;
      p.vars["broken"] = broken.id;
      p.resolve(own.id, "mine");
      await p.recv("go");
      const reason = await broken.then(null, (error: Failure) => error.code);
      return [await kept, reason, await own];
    });
    const vars = await cluster.client.run(id).vars();
    expect(vars["kept"]).toMatch(/^test\/1\/p\/1\/[0-9a-f]{32}$/);
    await cluster.client.resolve(vars["kept"] as string, 42);
    await expect(cluster.client.resolve(vars["kept"] as string, 43)).rejects.toMatchObject({ code: "closed" });
    await cluster.client.send("go", null);
    await cluster.client.reject(vars["broken"] as string, new Failure("no", { code: "refused" }));
    expect(await result()).toEqual([42, "refused", "mine"]);
  });

  test("that are settled in a way of their own are broken", async () => {
    const { id, result } = await start(async (p) => {
      const promise = p.promise();
      p.vars["id"] = promise.id;
      const r = await p.select({ promise });
      return r.ok ? "kept" : r.error.code;
    });
    await cluster.client.closeChannel((await cluster.client.run(id).vars())["id"] as string, 7);
    expect(await result()).toBe("bad_promise");
  });
});

test("W44 W48 what is awaited has catch and finally, and a start needs no input if the run takes none", async () => {
  const failing = workflow("failing", { version: 1 }, () =>
    Promise.reject<string>(new Failure("no", { code: "refused" })),
  );
  const caller = workflow("caller", { version: 1 }, async (p) => {
    const seen: string[] = [];
    const code = await p.call(failing, null).catch((error: Failure) => error.code);
    await p.after("1s").finally(() => seen.push("waited"));
    return [code, ...seen];
  });
  cluster.worker({ workflows: [failing, caller] });
  const started = await cluster.client.start(caller);
  expect(await cluster.complete(started.result())).toEqual(["refused", "waited"]);
});

test("W17 an activity is given up when its time is over, also if nobody has its queue", async () => {
  const stamp = activity<number, number>("nobody", "stamp", { within: "1m" });
  const { result, id } = await start(async (p) => {
    const { code, message, details = null } = await failureOf(p.call(stamp, 1));
    const took = p.now() - p.info.startedAt;
    // In a select of its own it keeps its time. The loop shows that the next operations are not disturbed.
    const second = p.call(stamp, 2);
    const first = await p.select({ second, soon: p.after("30s") });
    const late = await p.select({ second, never: p.after("1h") });
    return [
      { code, message, details },
      took,
      first.tag,
      late.tag,
      p.now() - p.info.startedAt,
      await p.loop(0, (n, q) => Promise.resolve(q.done(n))),
    ];
  });
  await cluster.advance("3m");
  const error = {
    code: "timeout",
    message: "nobody gave no result within 1m: does a worker serve it?",
    details: { Kind: "call" },
  };
  expect(await result()).toMatchObject([error, 60_000, "soon", "second", 120_000, 0]);
  let runs = 0;
  cluster.worker({ activities: [implement(stamp, () => ++runs)] });
  await cluster.advance("1m");
  expect([runs, (await cluster.client.getState(id)).Status]).toEqual([0, "done"]);
});
