/** Limits, priorities and scopes while workers die. */
import { expect, test } from "vitest";
import { activity, implement, workflow } from "../../../sdk/sdk.ts";
import { createTestCluster, explore, type TestCluster } from "../../../src/testing/testing.ts";
import { failureOf, until } from "../cluster-fixture.ts";
import { jobWith } from "./job.ts";

test("higher priorities pass first, with a crash at any write", async () => {
  const job = jobWith({ concurrency: 1 });
  const scenario = async (own: TestCluster) => {
    const first = await own.client.start(job, "", { id: "first" });
    await own.advance("4s");
    const others = [];
    for (const priority of [-1, 70]) others.push(await own.client.start(job, "", { priority }));
    await own.advance("4s");
    await own.client.run(first.id).cancel();
    await own.advance("4s");
    const waits = await Promise.all(others.map(({ id }) => own.client.getState(id)));
    expect(waits.map(({ Selects }) => Selects.some(({ ID }) => ID === "start"))).toEqual([true, false]);
  };
  await explore(job, { runs: 0, scenario });
});

test("a crash at any write keeps the limits of activities, and loses no permit", async () => {
  const work = activity<string, null>("queue", "work", {
    concurrency: { key: (input) => input, limit: 1 },
    rate: "5/s",
  });
  let tokens = new Set<string>();
  await explore([], {
    runs: 3,
    activities: [implement(work, (_, a) => (tokens.add(a.token), a.pending()))],
    scenario: async (own) => {
      tokens = new Set();
      const started = [await own.client.start(work, "a"), await own.client.start(work, "a")];
      for (const count of [1, 2]) {
        while (tokens.size < count) await own.advance("1s");
        await own.advance("2s");
        expect(tokens.size).toBe(count);
        await own.client.resolve([...tokens].at(-1) ?? "", null);
      }
      for (const one of started) await one.result();
    },
  });
});

test("a scope cancels what it started, with a crash at any write", async () => {
  const job = jobWith({});
  const main = workflow("main", { version: 1 }, async (p) => {
    await p.scope((p) => Promise.resolve(p.spawn(job, "", { id: "kept" }).id));
    await p
      .scope((p) => (p.spawn(job, "", { id: "spawned" }), p.call(job, "", { id: "called" })), { timeout: "10s" })
      .then(null, () => null);
    await p.call(job, "", { id: "late", timeout: "10s" });
  });
  await explore([main, job], {
    runs: 3,
    scenario: async ({ client }) => {
      await failureOf((await client.start(main)).result());
      const ends = await Promise.all(
        ["kept", "spawned", "called", "late"].map((id) => failureOf(client.run(`job/${id}`).result())),
      );
      expect(ends.map(({ code }) => code)).toEqual([undefined, "cancelled", "cancelled", "timeout"]);
    },
  });
});

test.for([
  ["dies", "kill"],
  ["stops", "stop"],
] as const)("a cancelled run compensates if its worker %s in its first step", async ([, end], { onTestFinished }) => {
  const own = createTestCluster();
  onTestFinished(() => own.close());
  const did: string[] = [];
  const order = workflow("order", { version: 1, concurrency: 1 }, async (p) => {
    if (p.info.key === "next") return p.sleep("1h");
    p.defer(() => p.step("refund", () => void did.push("refund")));
    await p.step("charge", () => (did.length === 0 ? new Promise(() => did.push("charge")) : null));
  });
  const first = own.worker({ workflows: [order], warn: () => undefined, grace: 0 });
  const { id } = await own.client.start(order, null, { id: "first" });
  await until(() => did.length > 0);
  await own.client.start(order, null, { id: "next" });
  await first[end]();
  await own.client.run(id).cancel();
  own.worker({ workflows: [order] });
  await own.advance("2m");
  expect([(await own.client.run(id).get()).Status, did]).toEqual(["cancelled", ["charge", "refund"]]);
});
