/** A select that a run reaches after its deadline gives the earlier event. */
import { expect, test } from "vitest";
import { Failure, typed, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const signals = { bid: typed<number>() };

async function bidsUntil(p: RunContext, late: ReturnType<RunContext["at"]>): Promise<unknown[]> {
  const bids = [];
  for (;;) {
    const got = await p.select({ bid: p.inbox("bid"), late });
    if (got.tag === "late") return bids;
    bids.push(got.value);
  }
}

test("after an outage of the workers, a run gets exactly the signals that came in time", async () => {
  const auction = workflow("auction", { version: 1, signals }, async (p) => {
    const late = p.deadline("1h");
    await p.sleep("10m");
    return bidsUntil(p, late);
  });
  const dying = quietWorker({ workflows: [auction] });
  const runs = await Promise.all([1, 2, 3].map(() => cluster.client.start(auction, null)));
  await cluster.advance("1m");
  dying.kill();
  for (const bid of [1, 2, 3, 4, 5]) {
    await cluster.advance("17m");
    for (const run of runs) await run.tell("bid", bid);
  }
  quietWorker({ workflows: [auction] });
  for (const run of runs) expect(await run.result()).toEqual([1, 2, 3]);
});

test.for([
  ["30m", "child"],
  ["90m", "late"],
] as const)("a child that takes %s against a deadline of 1h: %s wins", async ([duration, tag]) => {
  const child = workflow("child", { version: 1 }, (p) => p.sleep(duration));
  const parent = workflow("parent", { version: 1 }, async (p) => {
    const late = p.deadline("1h");
    const { result } = p.spawn(child, null);
    await p.sleep("2h");
    const selects = Array.from({ length: 8 }, () => p.select({ child: result, late }));
    return (await Promise.all(selects)).map((got) => got.tag);
  });
  quietWorker({ workflows: [parent, child] });
  const run = await cluster.client.start(parent, null);
  await cluster.advance("3h");
  expect(new Set(await run.result())).toEqual(new Set([tag]));
});

test("a signal that a retry returns keeps its time", async () => {
  const end = cluster.time.now() + 3_600_000;
  let isDown = true;
  const auction = workflow("auction", { version: 1, signals }, async (p) => {
    await p.step("open", () => null);
    const bids = await bidsUntil(p, p.at(end));
    const tooLate = await p.inbox("bid");
    await p.step("close", () => (isDown ? Promise.reject(new Failure("down")) : null));
    return { bids, tooLate };
  });
  quietWorker({ workflows: [auction] });
  const run = await cluster.client.start(auction, null);
  for (const bid of [1, 2, 3]) {
    await cluster.advance("25m");
    await run.tell("bid", bid);
  }
  await cluster.advance("1m");
  isDown = false;
  await run.retry({ from: "open" });
  expect(await run.result()).toEqual({ bids: [1, 2], tooLate: 3 });
});
