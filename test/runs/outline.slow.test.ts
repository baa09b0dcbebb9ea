/** A retry or a fork reads only the beginning of a long journal as it is. It decides as if it had read all of it. */
import { expect, test } from "vitest";
import type { JournalEntry, RunningData } from "../../runs/format/run.ts";
import { Failure, workflow, type RunContext } from "../../sdk/sdk.ts";
import { cluster, failureOf, useTestCluster } from "../sdk/cluster-fixture.ts";
import { pass, startWorker } from "./fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
const child = workflow("child", { version: 1 }, (_, n: number) => Promise.resolve(n));
const fail = (p: RunContext) => p.step("bank", () => Promise.reject(new Failure("the bank is down")));
async function polls(p: RunContext, name = "poll") {
  for (let n = 0; n < 4; n++) await p.step(name, () => `${name} ${n}`).then(() => p.sleep(1));
}

const stories: Record<string, { readonly code: Code; readonly from?: string; readonly isInputLarge?: true }> = {
  "at the failure": { code: (p) => polls(p).then(() => fail(p)) },
  "from a name": { code: async (p) => [await polls(p), await polls(p, "pack"), await fail(p)], from: "pack" },
  "from an operation": { code: (p) => polls(p).then(() => fail(p)), from: "6" },
  "after a handled failure and a call": {
    code: async (p) => [await fail(p).catch(() => polls(p)), await p.call(child, 1), await polls(p), await fail(p)],
    from: "child",
  },
  "with later results of another branch": {
    code: async (p) => Promise.all((await Promise.allSettled([fail(p), polls(p)])).map(valueOf)),
  },
  "after a time limit": { code: (p) => polls(p).then(() => p.scope((p) => p.inbox("never"), { timeout: 5 })) },
  "after compensating": {
    async code(p) {
      p.defer(() => polls(p, "compensate"));
      await polls(p).then(() => fail(p));
    },
  },
  "in a loop": { code: (p) => polls(p).then(() => p.loop(0, (n, p) => polls(p).then(() => (n < 1 ? 1 : fail(p))))) },
  "with a large input": { code: (p) => polls(p).then(() => fail(p)), from: "6", isInputLarge: true },
};

function valueOf(settled: PromiseSettledResult<unknown>): unknown {
  if (settled.status === "rejected") throw settled.reason;
  return settled.value;
}

/** Without what differs between two runs of one program. */
async function storedOf(id: string) {
  const { Data, Journal = [] } = await cluster.client.getState(id);
  const entries = Journal as unknown as readonly JournalEntry[];
  expect(entries).not.toEqual([]);
  const { gaps, loops = {}, input } = Data as unknown as RunningData;
  const lines = entries.map((entry) => [entry.op, entry.w, "value" in entry && entry.op !== "1" && entry.value]);
  return { at: gaps?.at, loops: Object.keys(loops), input, lines };
}

test.for(Object.entries(stories))("%s", async ([, { code, from, isInputLarge }]) => {
  const outcomes: unknown[] = [];
  for (const length of [100_000, 1_100_000]) {
    const main = workflow<string | null, void>(`main${length}`, { version: 1 }, async (p) => {
      await p.step("pad", () => "x".repeat(length));
      await code(p);
    });
    const worker = startWorker({ workflows: [main, child], name: "w1" });
    const { id } = await cluster.client.start(main, isInputLarge ? "i".repeat(20_000) : null);
    await cluster.complete(failureOf(cluster.client.run(id).result()));
    await cluster.complete(worker.stop());
    const point = { force: true, ...(from !== undefined && { from }) };
    const { Again, SetAside = [] } = await cluster.client.previewRetry(id, point);
    const offer = (await failureOf(cluster.client.previewRetry(id, { from: "pol" }))).message.replace(id, "");
    const forked = await cluster.client.fork(id, { from: from ?? "8", force: true });
    expect(await cluster.client.run(id).retry(point)).toBe(true);
    const listed = [Again, SetAside].map((list) => list.map(({ Op, Name, Status }) => `${Op} ${Name} ${Status}`));
    outcomes.push({ listed, offer, fork: await storedOf(forked.id), retry: await storedOf(id) });
  }
  expect(outcomes[1]).toEqual(outcomes[0]);
});

test("a retry that would have to move more than an entry holds says what to do", async () => {
  const main = workflow("main", { version: 1 }, async (p) => {
    const pages = async () => {
      for (let n = 0; n < 22; n++) await p.step("page", () => "x".repeat(1_000_000));
    };
    return (await Promise.allSettled([fail(p), pages()])).map(valueOf);
  });
  startWorker({ workflows: [main] });
  const { id } = await cluster.client.start(main, null);
  await cluster.complete(failureOf(cluster.client.run(id).result()));
  const { code, message } = await failureOf(cluster.client.run(id).retry());
  expect([code, message]).toEqual(["too_large", expect.stringContaining("Retry or fork it from that step")]);
  await pass(30_000);
  expect(await cluster.client.run(id).retry({ from: "bank" })).toBe(true);
});
