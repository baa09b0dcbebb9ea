/**
 * Runs that do thousands of things at once: more than one commit takes, and more than a state has selects.
 */
import { describe, expect, test } from "vitest";
import { activity, Failure, object, workflow, type RunContext, type Runnable } from "../../../../sdk/sdk.ts";
import { cluster, quietWorker, until, useTestCluster } from "../../../sdk/cluster-fixture.ts";

useTestCluster();

const numbers = (count: number) => Array.from({ length: count }, (_, n) => n);
const row = workflow("row", { version: 1 }, (_, n: number) => Promise.resolve(n));
const wide = <T>(run: (p: RunContext) => Promise<T>) => workflow<null, T>("wide", { version: 1 }, run);
const countOf = async (type: string, status: "pending" | "cancelled" | "completed") =>
  (await cluster.client.listRuns({ type, counts: true, limit: 1 })).Counts?.[status];

/** The worker dies when it has sent so many commits of the run. */
function dyingWorker(definition: ReturnType<typeof wide>, commits: number) {
  const worker = quietWorker({ workflows: [definition] });
  cluster.onRequest = ({ method, path }) => {
    if (method === "PATCH" && path.includes("wide") && --commits === -1) worker.kill();
  };
  return { isDead: () => commits < 0 };
}

/** The children end while the parent has no worker. */
async function withChildrenDone<T>(parent: ReturnType<typeof wide<T>>, ...children: Runnable[]) {
  const first = quietWorker({ workflows: [parent] });
  const started = await cluster.client.start(parent, null);
  await cluster.untilQuiescent();
  first.kill();
  const { Runs } = await cluster.client.listRuns({ type: "row", limit: 20 });
  cluster.worker({ workflows: children });
  // On a busy machine, 1,100 rows take longer than `untilQuiescent` waits. These are spread over the queue.
  for (const { ID } of Runs) await cluster.client.run(ID).get({ until: "ended", wait: "10s" });
  await cluster.untilQuiescent();
  quietWorker({ workflows: [parent] });
  return started;
}

describe("children", () => {
  test("1,100 calls give their results in order, also if each delivery is a replay", async () => {
    const all = wide((p) => Promise.all(numbers(1100).map((n) => p.call(row, n))));
    const started = await withChildrenDone(all, row);
    expect(await cluster.complete(started.result())).toEqual(numbers(1100));
  });

  const spawners = {
    "a for loop": async (p: RunContext) => {
      for (const n of numbers(1100)) p.spawn(row, n);
      return Promise.resolve(null);
    },
    "p.loop": (p: RunContext) =>
      p.loop<number, null>(0, (n, p) => (p.spawn(row, n), Promise.resolve(n === 1099 ? p.done(null) : n + 1))),
  };
  test.each(Object.entries(spawners))(
    "%s starts each one once if the worker dies between two commits",
    async (_, run) => {
      const all = wide(async (p) => {
        await run(p);
        p.defer(() => p.step("undo", () => null));
        throw new Failure("after the children");
      });
      const { isDead } = dyingWorker(all, 1);
      const { id } = await cluster.client.start(all, null);
      await until(isDead);
      expect(await countOf("row", "pending")).toBeLessThan(1100);
      quietWorker({ workflows: [all] });
      await cluster.advance("1m");
      const { Records } = await cluster.client.getTimeline(id, { order: "newest", limit: 5 });
      expect(Records.slice(-3).map(({ Kind }) => Kind)).toEqual(["undo", "step", "end"]);
      expect(await countOf("row", "pending")).toBe(1100);
    },
  );

  test("a refusal in a later commit is thrown at its line, and nothing behind it happens", async () => {
    await cluster.client.closeChannel("door 700");
    const all = wide(async (p) => {
      let closed = 0;
      try {
        for (; closed < 1100; closed++) p.close(`door ${closed}`);
      } catch {
        await p.sleep("1s");
      }
      return closed;
    });
    quietWorker({ workflows: [all] });
    expect(await cluster.complete((await cluster.client.start(all, null)).result())).toBe(700);
    expect((await cluster.client.listChannels({ prefix: "door", limit: 1000 })).Channels).toHaveLength(701);
  });

  test("a cancellation reaches all 1,100 activities", async () => {
    const task = activity<number, null>("rows", "book");
    const all = wide((p) => Promise.all(numbers(1100).map((n) => p.call(task, n))));
    quietWorker({ workflows: [all] });
    const { id } = await cluster.client.start(all, null);
    await cluster.untilQuiescent();
    await cluster.client.run(id).cancel();
    await cluster.untilQuiescent();
    let closed = 0;
    for await (const { Chan, Closed } of cluster.client.channels({ prefix: "rows/" }))
      if (Closed && String(Chan).endsWith("/cancel")) closed += 1;
    expect([(await cluster.client.run(id).get()).Status, closed]).toEqual(["cancelled", 1100]);
  });

  test("a signal and a timer reach a run that waits for 1,100 calls", async () => {
    const all = wide(async (p) => {
      void p.go((p) => Promise.all(numbers(1100).map((n) => p.call(row, n))));
      await p.sleep("1s");
      return p.inbox("stop");
    });
    quietWorker({ workflows: [all] });
    const started = await cluster.client.start(all, null);
    await cluster.client.run(started.id).tell("stop", "now");
    expect(await cluster.complete(started.result())).toBe("now");
  });

  test("300 messages to an object keep their order", async () => {
    const handlers = { add: (o: { state: number }, n: number) => (o.state = o.state === n ? n + 1 : -1) };
    const counter = object("counter", { version: 1 }, { initial: () => 0, handlers });
    const all = wide(async (p) => (await Promise.all(numbers(300).map((n) => p.call(counter.of("a").add, n)))).at(-1));
    const started = await withChildrenDone(all, ...counter.workflows);
    expect(await cluster.complete(started.result())).toBe(300);
  });

  test("results that are too large for one commit together are stored in several", async () => {
    const page = workflow("page", { version: 1 }, () => Promise.resolve("x".repeat(200_000)));
    const all = wide(async (p) => {
      const pages = await Promise.all(numbers(30).map(() => p.call(page, null)));
      await p.sleep("1s");
      return pages.join("").length;
    });
    const started = await withChildrenDone(all, page);
    expect(await cluster.complete(started.result())).toBe(6_000_000);
  });
});

describe("steps", () => {
  test("that end together share their commits", async () => {
    const all = wide((p) => Promise.all(numbers(5000).map((n) => p.step("book", () => n))));
    let commits = 0;
    cluster.onRequest = ({ method }) => void (commits += Number(method === "PATCH"));
    cluster.worker({ workflows: [all] });
    expect(await cluster.complete((await cluster.client.start(all, null)).result())).toEqual(numbers(5000));
    expect(commits).toBeLessThan(5);
  });

  test("do not share a commit that would have too many values", async () => {
    const digits = Array<number>(30_000).fill(1);
    const all = wide(async (p) => {
      const lists = await Promise.all(numbers(4).map(() => p.step("read", () => digits)));
      await p.sleep("1s");
      return lists.flat().length;
    });
    cluster.worker({ workflows: [all] });
    expect(await cluster.complete((await cluster.client.start(all, null)).result())).toBe(120_000);
  });

  test("that all fail keep their attempts and their pauses", async () => {
    const times = new Map<number, number[]>();
    const book = (n: number) => () => {
      times.set(n, [...(times.get(n) ?? []), cluster.time.now()]);
      throw new Error(`the provider is down. ${"x".repeat(200)}`);
    };
    const retry = { attempts: 2, first: "1m" };
    const all = wide((p) =>
      Promise.allSettled(numbers(1100).map((n) => p.step("book", book(n), { retry }))).then(() => null),
    );
    quietWorker({ workflows: [all] });
    await cluster.complete((await cluster.client.start(all, null)).result());
    const pauses = [...times.values()].map(([first = 0, second = 0, third]) => third ?? second - first);
    expect(pauses).toHaveLength(1100);
    expect(pauses.filter((ms) => ms < 48_000 || ms > 62_000)).toEqual([]);
  });

  test("that a dead worker has begun run again with their keys", async () => {
    const keys = new Set<string>();
    let isDead = false;
    const book = ({ idempotencyKey, attempt }: { idempotencyKey: string; attempt: number }) => {
      keys.add(idempotencyKey);
      return isDead ? attempt : new Promise<number>(() => undefined);
    };
    const all = wide(async (p) => [...new Set(await Promise.all(numbers(5000).map(() => p.step("book", book))))]);
    const first = quietWorker({ workflows: [all] });
    const started = await cluster.client.start(all, null);
    await until(() => keys.size === 5000);
    first.kill();
    isDead = true;
    quietWorker({ workflows: [all] });
    expect(await cluster.complete(started.result())).toEqual([2]);
    expect(keys.size).toBe(5000);
  });

  test("with one attempt run once each, 1,000 at a time", async () => {
    const ran: number[] = [];
    let isDead = false;
    const book = (n: number) => () => (ran.push(n), isDead ? n : new Promise<number>(() => undefined));
    const all = wide(async (p) => {
      const ends = await Promise.allSettled(
        numbers(1500).map((n) => p.step("book", book(n), { retry: { attempts: 1 } })),
      );
      return ends.filter(({ status }) => status === "rejected").length;
    });
    const first = quietWorker({ workflows: [all] });
    const started = await cluster.client.start(all, null);
    await until(() => ran.length === 1000);
    first.kill();
    isDead = true;
    quietWorker({ workflows: [all] });
    expect(await cluster.complete(started.result())).toBe(1000);
    expect(ran).toEqual(numbers(1500));
  });
});
