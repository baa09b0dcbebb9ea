/**
 * A value whose send has succeeded reaches workflow code once, is back in its channel, or is listed.
 */
import { beforeEach, describe, expect, test } from "vitest";
import { channel, encrypted, Failure, typed, workflow, type AnyDefinition, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

/** What the couriers have driven, each as `fleet job`. */
let driven: string[];
beforeEach(() => void (driven = []));

type Code = (p: RunContext) => PromiseLike<unknown>;

const drive = (p: RunContext, fleet: string, job: unknown) =>
  p.step("drive", () => void driven.push(`${fleet} ${String(job)}`));
const order = workflow("order", { version: 1, signals: { tip: typed<number>() } }, async (p) => {
  for (;;) {
    const { tag } = await p.select({ van: p.send("van", p.info.key), tip: p.inbox("tip"), late: p.after("2h") });
    if (tag !== "tip") return tag;
    await p.step("thank", () => undefined);
  }
});
const courier = workflow("courier", { version: 1 }, async (p, fleet: string) => drive(p, fleet, await p.recv(fleet)));

const ignore = () => undefined;
const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
const work = (...workflows: AnyDefinition[]) => cluster.worker({ workflows, logger });

/** Lets the run reach its first wait. */
async function waiting<T>(start: Promise<T>): Promise<T> {
  const run = await start;
  await cluster.advance("1s");
  return run;
}
const startOrder = (id = "1", priority = 0) => waiting(cluster.client.start(order, null, { id, priority }));
const startCourier = (fleet = "van") => waiting(cluster.client.start(courier, fleet));

async function begin(code: Code, cached?: number) {
  const definition = workflow("test", { version: 1 }, (p) => code(p as RunContext));
  const worker = cluster.worker({ workflows: [definition], logger, ...(cached !== undefined && { cached }) });
  return { worker, definition, run: await waiting(cluster.client.start(definition, null)) };
}

/** Resolves when the test calls `open`. */
function gate() {
  const { promise, resolve } = Promise.withResolvers<void>();
  return { promise, open: resolve };
}

describe("without a worker", () => {
  test("a cancelled run sends nothing", async () => {
    work(courier);
    const worker = work(order);
    const run = await startOrder();
    await worker.stop();
    await run.cancel();
    await startCourier();
    work(order);
    await cluster.advance("1m");
    expect(driven).toEqual([]);
  });

  test("neither does the child that it awaits", async () => {
    work(order, courier);
    const { run, worker, definition } = await begin((p) => p.call(order, null));
    await worker.stop();
    await run.cancel();
    await startCourier();
    work(definition);
    await cluster.advance("1m");
    expect(driven).toEqual([]);
  });

  test.each(["cancel", "terminate", "pause", "delete"] as const)(
    "a %s passes a job on to the next run",
    async (verb) => {
      work(order);
      const worker = work(courier);
      const first = await startCourier();
      await startCourier();
      await worker.stop();
      await startOrder();
      if (verb === "pause") await cluster.client.pauseState(first.id, "an operator");
      else if (verb === "delete") await cluster.client.deleteState(first.id, { force: true });
      else await first[verb]();
      work(courier);
      await cluster.advance("1m");
      expect(driven).toEqual(["van 1"]);
    },
  );

  test("a reset keeps a job, and nobody else gets it", async () => {
    work(order);
    const worker = work(courier);
    const first = await startCourier();
    await startCourier();
    await worker.stop();
    await startOrder();
    await first.reset("start", { force: true });
    work(courier);
    await cluster.advance("1m");
    expect([driven, (await first.get()).Status]).toEqual([["van 1"], "completed"]);
  });
});

test("a protected scope offers again after the cancellation of its run, even while a step runs", async () => {
  work(courier);
  const { promise, open } = gate();
  const sending: Code = (p) => Promise.all([p.send("van", "ramen"), p.step("long", () => promise)]);
  const definition = workflow("test", { version: 1 }, (p) => p.scope(sending, { cancel: "ignore" }));
  work(definition);
  const run = await cluster.client.start(definition, null);
  while ((await cluster.client.getState(run.id)).Selects.length < 3) await until(() => true);
  await run.cancel();
  await cluster.client.start(courier, "van");
  await until(() => driven.length > 0);
  open();
  expect(driven).toEqual(["van ramen"]);
});

test("a run with a bug takes no job while its other steps end", async () => {
  const { promise, open } = gate();
  const definition = workflow("test", { version: 1 }, async (p) => {
    const buggy = p.step("short", () => null).then((value) => (value as unknown as string).length);
    await Promise.all([p.recv("van"), p.step("long", () => promise), buggy]);
  });
  work(definition);
  const run = await cluster.client.start(definition, null);
  await cluster.client.getState(run.id, { until: "paused", wait: "1m" });
  await expect(cluster.client.send("van", "ramen")).rejects.toThrow("give a longer `wait`");
  open();
});

describe("a job that has reached a worker is listed", () => {
  test.each(["cancel", "terminate"] as const)("if a %s stops its step", async (verb) => {
    let hasBegun = false;
    const slow: Code = async (p) => {
      await p.recv("van");
      await p.step("drive", ({ signal }) => {
        hasBegun = true;
        return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
      });
    };
    const definition = workflow("test", { version: 1 }, (p) => p.loop(0, (_, p) => slow(p as RunContext) as never));
    cluster.worker({ workflows: [definition], logger, newsAfter: 0 });
    const run = await waiting(cluster.client.start(definition, null));
    await cluster.client.send("van", "ramen");
    await until(() => hasBegun);
    await run[verb]();
    await cluster.advance("1 day");
    expect((await cluster.client.getState(run.id)).Unread).toMatchObject([{ Chan: "van", Data: "ramen", From: null }]);
  });

  const idle = workflow("idle", { version: 1 }, async (p) => void (await p.recv("van"), await p.sleep("1h")));

  test("if its run waits, and is terminated", async () => {
    work(idle, order);
    const run = await waiting(cluster.client.start(idle, null));
    await startOrder();
    await run.terminate();
    const { Unread } = await cluster.client.getState(run.id);
    expect(Unread).toMatchObject([{ Chan: "van", Data: "1", From: "order/1" }]);
  });

  test("in its encoded form, if a codec covers all values", async () => {
    const codec = { ...encrypted(new Uint8Array(32)), covers: "all" as const };
    const client = cluster.newClient({ codec });
    cluster.worker({ workflows: [idle], logger, codec });
    const run = await waiting(client.start(idle, null));
    await waiting(client.send("van", "ramen"));
    await waiting(run.cancel());
    const { Unread } = await cluster.client.getState(run.id);
    expect(Unread).toMatchObject([{ Chan: "van", Data: { $slct: "encoded" } }]);
    const { Records } = await client.getTimeline(run.id);
    expect(Records).toContainEqual(expect.objectContaining({ Status: "unread", Output: "ramen" }));
  });

  test("and a repair needs force if the receipt has told its sender", async () => {
    const strict = workflow("strict", { version: 1 }, (p) => p.recv(strictVan));
    work(strict);
    const receiver = await waiting(cluster.client.start(strict, null, { timeout: "1m" }));
    const { run } = await begin(async (p) => (await p.send("van", "ramen", { receipt: true })).receiver);
    await cluster.advance("2m");
    expect(await run.get()).toMatchObject({ Status: "failed", Error: { Code: "unread" } });
    await expect(receiver.retry()).rejects.toThrow(`Check that ${run.id} has not sent it again.`);
    expect(await receiver.retry({ force: true })).toBe(true);
  });

  test("but not if a step has succeeded after it", async () => {
    const { run } = await begin(async (p) => {
      await drive(p, "van", await p.recv("van"));
      await p.sleep("1h");
    });
    await waiting(cluster.client.send("van", "ramen"));
    await waiting(run.cancel());
    expect(await cluster.client.getState(run.id)).not.toHaveProperty("Unread");
  });

  const validate = () => ({ issues: [{ message: "a field is missing" }] });
  const strictVan = channel("van", { "~standard": { version: 1, vendor: "", validate } });

  test("if its schema has paused the run, and the run is cancelled", async () => {
    const { run } = await begin((p) => p.recv(strictVan));
    await waiting(cluster.client.send("van", "ramen"));
    expect(await run.get()).toMatchObject({ Status: "paused", Unread: { van: 1 } });
    await waiting(run.cancel());
    expect(await run.get()).toMatchObject({ Status: "cancelled", Unread: { van: 1 } });
  });

  test("also if a step in a `finally` has followed the error of its schema", async () => {
    const { run } = await begin(async (p) => {
      try {
        await p.recv(strictVan);
      } finally {
        await p.step("clock out", () => null);
        await p.sleep("1s");
      }
    });
    await waiting(cluster.client.send("van", "ramen"));
    await cluster.advance("1m");
    await waiting(run.cancel());
    expect(await run.get()).toMatchObject({ Status: "cancelled", Unread: { van: 1 } });
  });
});

describe.each([
  ["in memory", undefined],
  ["replayed", 0],
])("of the cases of a select, only one hands over (%s)", (_, cached) => {
  const sendAndWait = (p: RunContext, fleet: string) =>
    p.go(async (p) => {
      await p.select({ sent: p.send(fleet, "ramen"), late: p.after("30m") });
      await p.sleep("1h");
    });
  const inLoop = (p: RunContext) =>
    p.go(async (p) => {
      await p.loop(
        0,
        async (n, p) => (await (n === 0 ? p.send("bike", "ramen") : p.sleep("1m")), n < 3 ? n + 1 : p.done()),
      );
      await p.sleep("1h");
    });
  const later = (p: RunContext) => p.go((p) => p.sleep("10m").then(() => p.send("van", "ramen")));
  const selects: Record<string, Code> = {
    "two branches": (p) => p.select({ bike: sendAndWait(p, "bike"), van: sendAndWait(p, "van") }),
    "a branch and a send": (p) => p.select({ bike: sendAndWait(p, "bike"), van: p.send("van", "ramen") }),
    "a branch that offers later": (p) => p.select({ bike: sendAndWait(p, "bike"), van: later(p) }),
    "a loop that has sent": (p) => p.select({ bike: inLoop(p), van: later(p) }),
  };

  test.each(Object.entries(selects))("%s", async (_, code) => {
    work(courier);
    await startCourier("bike");
    const { run } = await begin(code, cached);
    await startCourier("van");
    await cluster.advance("3h");
    expect([driven, await run.result()]).toMatchObject([["bike ramen"], { tag: "bike" }]);
  });

  test("a timer among the cases can still win", async () => {
    work(courier);
    await startCourier("bike");
    const cases = (p: RunContext) => ({ bike: sendAndWait(p, "bike"), van: p.send("van", 1), late: p.after("5m") });
    const { run } = await begin((p) => p.select(cases(p)), cached);
    await cluster.advance("6m");
    expect(await run.result()).toMatchObject({ tag: "late" });
  });

  test("a send that loses a race is withdrawn", async () => {
    work(courier);
    await startCourier("bike");
    await startCourier("van");
    await begin(async (p) => {
      await Promise.race([p.send("bike", "ramen"), p.send("van", "ramen")]);
      await p.sleep("1m");
      await p.sleep("1m");
    }, cached);
    await cluster.advance("1h");
    expect(driven).toEqual(["bike ramen"]);
  });
});

test("a replay does not take the receives of a Promise.all for a race", async () => {
  const warnings: string[] = [];
  const both = workflow("both", { version: 1 }, (p) => Promise.all([p.recv("van"), p.recv("van")]));
  cluster.worker({ workflows: [both], cached: 0, warn: (message) => void warnings.push(message) });
  const run = await waiting(cluster.client.start(both, null));
  for (const job of ["ramen", "pizza"]) await waiting(cluster.client.send("van", job));
  expect([await run.result(), warnings]).toEqual([["ramen", "pizza"], []]);
});

test("a branch that has sent wins against a later signal", async () => {
  work(courier);
  const { run, worker, definition } = await begin((p) =>
    p.select({ van: p.go(async (p) => p.send("van", "ramen")), stop: p.inbox("stop") }),
  );
  await worker.stop();
  await startCourier();
  await cluster.client.run(run.id).tell("stop", null);
  work(definition);
  expect(await cluster.complete(run.result())).toMatchObject({ tag: "van" });
});

test("a job that loses against a step returns to its channel", async () => {
  const { run } = await begin(async (p) => {
    const sending = p.step("send", async () => void (await cluster.client.send("van", "ramen", { wait: "1m" })));
    const { tag } = await p.select({ sending, job: p.recv("van") });
    await p.sleep("1h");
    return tag;
  });
  await cluster.advance("2h");
  const left = await cluster.client.recv("van").catch(() => undefined);
  expect([await run.result(), left?.value]).toBeOneOf([
    ["sending", "ramen"],
    ["job", undefined],
  ]);
});

test("orders are served by priority and age, and a signal costs no place", async () => {
  work(order, courier);
  const first = await startOrder("first");
  await startOrder("second");
  await startOrder("urgent", 5);
  await waiting(first.tell("tip", 2));
  for (let n = 0; n < 3; n++) await startCourier();
  expect(driven).toEqual(["van urgent", "van first", "van second"]);
});

test("a closed fleet fails an order only when no other fleet is open", async () => {
  const { run } = await begin((p) => p.select({ bike: p.send("bike", 1), van: p.send("van", 1) }).catch(String));
  await waiting(cluster.client.closeChannel("bike"));
  expect((await run.get()).Status).toBe("waiting");
  await waiting(cluster.client.closeChannel("van"));
  expect(await run.result()).toContain("channel van is closed");
});

describe("parallel sends share their commits", () => {
  const jobs = Array.from({ length: 50 }, (_, n) => n);
  const ways: Record<string, Code> = {
    "a map": (p) => p.map(jobs, (n, p) => p.send("van", n), { concurrency: jobs.length }),
    "Promise.all of sends": (p) => Promise.all(jobs.map((n) => p.send("van", n))),
    "Promise.all of functions": (p) => Promise.all(jobs.map(async (n) => void (await p.send("van", n)))),
    "Promise.all of selects": (p) => Promise.all(jobs.map((n) => p.select({ a: p.send("van", n), b: p.after("1h") }))),
    "Promise.allSettled of branches": (p) => Promise.allSettled(jobs.map((n) => p.go(async (p) => p.send("van", n)))),
  };

  test.each(Object.entries(ways))("in %s", async (_, code) => {
    await cluster.client.makeChannel("van", jobs.length);
    const { run } = await begin(code);
    const { Status, Version } = await run.get();
    expect([Status, (await cluster.client.getChannel("van")).Values]).toEqual(["completed", jobs.length]);
    expect(Version).toBeLessThanOrEqual(4);
  });

  test("but not two sends that race within one function", async () => {
    await cluster.client.makeChannel("van", 10);
    const either = async (p: RunContext) => Promise.race([p.send("van", 1), p.send("van", 2)]);
    await begin((p) => Promise.all([either(p), either(p)]));
    expect((await cluster.client.getChannel("van")).Values).toBe(2);
  });

  test("and not with the sends beside them", async () => {
    await cluster.client.makeChannel("van", 10);
    await begin(async (p) => {
      const pair = Promise.all([p.select({ a: p.send("van", 1) }), p.select({ a: p.send("van", 2) })]);
      void p.go(async (p) => p.send("van", 3));
      await pair;
      throw new Failure("no more");
    });
    expect((await cluster.client.getChannel("van")).Values).toBe(2);
  });
});

describe("a deployment", () => {
  const driver = (version: number, fleet: string) =>
    workflow("driver", { version, migrate: version > 1 }, (p) =>
      p.loop(0, async (trips, p) => {
        await drive(p, fleet, await p.recv(fleet));
        return trips + 1;
      }),
    );

  test("that renames a channel returns the job of the old one", async () => {
    const worker = work(driver(1, "van"));
    await waiting(cluster.client.start(driver(1, "van"), null));
    await worker.stop();
    await cluster.client.send("van", "ramen");
    work(driver(2, "van-berlin"));
    await cluster.advance("1m");
    expect([driven, await cluster.client.recv("van")]).toMatchObject([[], { value: "ramen" }]);
  });

  test("moves a waiting run to its new channel, even if an old worker gets it first", async () => {
    const old = work(driver(1, "van"));
    await waiting(cluster.client.start(driver(1, "van"), null));
    work(driver(2, "van-berlin"));
    await cluster.advance("1s");
    await old.stop();
    await cluster.advance("1m");
    await waiting(cluster.client.send("van-berlin", "ramen"));
    expect(driven).toEqual(["van-berlin ramen"]);
  });
});
