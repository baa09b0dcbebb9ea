/** `p.map` runs a window of items, keeps what they have finished, and is one row of the timeline. */
import { expect, test } from "vitest";
import { Failure, workflow, type WorkflowContext } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const upTo = (length: number) => Array.from({ length }, (_, n) => n);
const wide = <T>(body: (p: WorkflowContext) => PromiseLike<T>) => workflow("wide", { version: 1 }, body);
const nap = workflow("nap", { version: 1 }, (p) => p.sleep("1h"));

async function start<T>(body: (p: WorkflowContext) => PromiseLike<T>) {
  const worker = quietWorker({ workflows: [wide(body), nap] });
  return { worker, run: await cluster.client.start(wide(body), null, { id: "1" }) };
}

async function rows(options = {}) {
  const { Records } = await cluster.client.getTimeline("wide/1", options);
  return Records.map(({ Op, Kind, Status, Items = {} }) =>
    [Op, Kind, Status, ...Object.values<number>({ ...Items })].join(" "),
  );
}

test("results keep their order, and a deployment can change the concurrency of an open map", async () => {
  const begun: number[] = [];
  const body = (concurrency: number) => (p: WorkflowContext) =>
    p.map(
      new Set(upTo(30)),
      async (n, p, index) => {
        await p.step("begin", () => void begun.push(n));
        await p.sleep(60_000 - n);
        return index;
      },
      { concurrency },
    );
  const counts = [];
  for (const concurrency of [5, 2, 8, 1]) {
    const { worker } = await start(body(concurrency));
    await cluster.advance(concurrency === 5 ? "30s" : "1m");
    counts.push(begun.length);
    worker.kill();
  }
  expect(counts).toEqual([5, 7, 15, 16]);
  expect(await rows()).toEqual(["start start completed", "1 map running 30 15 0 1"]);
  expect(await cluster.complete((await start(body(1))).run.result())).toEqual(upTo(30));
  expect(begun).toEqual(upTo(30));
});

test.for([false, true])("a failure stops the rest, and a retry keeps finished items (loop: %s)", async (isInLoop) => {
  const calls: number[] = [];
  let isMended = false;
  const book = async (n: number, signal: AbortSignal) => {
    calls.push(n);
    if (isMended || n === 0) return n;
    if (n === 3) throw new Failure("declined");
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    if (n === 1) throw new Error("aborted");
    return n;
  };
  const item = (n: number, p: WorkflowContext) => {
    const booked = p.step("book", ({ signal }) => book(n, signal));
    return n === 1 ? booked.catch(() => -1) : booked;
  };
  const all = (p: WorkflowContext) => p.map(upTo(6), item, { concurrency: 3 });
  const { run } = await start((p) =>
    isInLoop ? p.loop<0, number[]>(0, async (_, p) => p.done(await all(p))) : all(p),
  );
  expect((await failureOf(run.result())).message).toBe("declined");
  const map = isInLoop ? "1@0.1" : "1";
  expect(await rows()).toEqual(expect.arrayContaining([`${map} map failed 6 3 1 0`, `${map}.4.1 step failed`]));
  isMended = true;
  await run.retry();
  expect(await run.result()).toEqual(upTo(6));
  expect(calls).toEqual([0, 1, 2, 3, 1, 3, 4, 5]);
  expect(await rows()).toContain(`${map} map completed 6 6 0 0`);
});

test("a cancellation stops items that catch it, ends their calls, and a compensation can map", async () => {
  const compensated: number[] = [];
  const { run } = await start(async (p) => {
    p.defer(() => p.map(upTo(12), (n, p) => p.step("compensate", () => void compensated.push(n))));
    await p.map(upTo(50), (n, p) => {
      if (n === 0) p.spawn(nap, null, { id: "spawned" });
      return p.call(nap).catch(() => null);
    });
  });
  await cluster.advance("1s");
  await run.cancel();
  await cluster.advance("5s");
  const { Counts } = await cluster.client.listRuns({ type: "nap", counts: true });
  expect(Counts).toMatchObject({ cancelled: 10, waiting: 1 });
  expect([(await run.get()).Status, compensated]).toEqual(["cancelled", upTo(12)]);
});

test("a map is a case of a select, and may be empty or nested", async () => {
  const { run } = await start(async (p) => {
    const { tag } = await p.select({ all: p.map(upTo(30), (_, p) => p.sleep("1m")), late: p.after("90s") });
    return [tag, await p.map(upTo(3), (n, p) => p.map(upTo(n), (m, p) => p.step("inner", () => m)))];
  });
  expect(await cluster.complete(run.result())).toEqual(["late", [[], [0], [0, 1]]]);
  expect((await rows()).filter((row) => row.includes("map"))).toEqual([
    "1 map cancelled 30 10 0 0",
    "3 map completed 3 3 0 0",
  ]);
});

test("a wrong concurrency or a bug in an item pauses the run, and corrected code continues", async () => {
  const body = (concurrency: number, text: string) => (p: WorkflowContext) =>
    p.map([1, 2], async (n, p) => (await p.sleep(n * 1000), JSON.parse(text) as number), { concurrency });
  for (const [code, reason] of [
    [body(1001, "1"), "from 1 to 1000"],
    [body(2, "{"), "SyntaxError"],
  ] as const) {
    const { run, worker } = await start(code);
    await cluster.advance("5s");
    expect((await run.get()).PausedReason).toContain(reason);
    await cluster.complete(worker.stop());
    await cluster.client.resumeState(run.id);
  }
  expect(await cluster.complete((await start(body(2, "1"))).run.result())).toEqual([1, 1]);
});

test("other items in a replay pause the run, and so does a wait for a map that has lost a select", async () => {
  const body = (items: string[]) => async (p: WorkflowContext) => {
    const all = p.map(items, (_, p) => p.sleep("1h"));
    for (;;) await p.select({ all, tick: p.after("1m") });
  };
  const reasons = [];
  for (const items of ["ab", "ba", "ab"]) {
    const { run, worker } = await start(body([...items]));
    await run.resume();
    await cluster.advance("40s");
    reasons.push((await run.get()).PausedReason);
    await cluster.complete(worker.stop());
  }
  expect(reasons).toEqual([undefined, expect.stringContaining("2 items"), expect.stringContaining("lost a select")]);
});

test("thousands of items are one row from either end, unless the reader asks for them", async () => {
  const { run } = await start(async (p) => {
    await p.map(upTo(3500), (n, p) => p.step("book", () => n), { concurrency: 500 });
    await p.step("report", () => null);
  });
  await run.result();
  const all = ["start start completed", "1 map completed 3500 3500 0 0", "2 step completed", "end end completed"];
  for (const order of ["oldest", "newest", "oldest"]) expect(await rows({ order })).toEqual(all);
  expect(await rows({ order: "newest", limit: 2 })).toEqual(all.slice(1));
  expect(await rows({ items: true, limit: 3 })).toEqual([...all.slice(0, 2), "1.1.1 step completed"]);
});

test("no fault changes the results", async () => {
  const doubled = wide((p) => p.map(upTo(4), (n, p) => p.step("double", () => 2 * n), { concurrency: 2 }));
  await explore(doubled, {
    runs: 5,
    scenario: async ({ client }) => expect(await (await client.start(doubled)).result()).toEqual([0, 2, 4, 6]),
  });
});
