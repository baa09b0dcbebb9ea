/** Runs with `spent` and `sources` continue. With `RECORD=1`, today's worker writes their fixture first. */
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import type { MemoryNode } from "../../../src/testing/memory-node.ts";
import { createTestCluster, type TestCluster } from "../../../src/testing/testing.ts";
import { readFixture, writeFixture, type Moment } from "./fixtures.ts";

interface Outside {
  readonly isMended: boolean;
  /** The name and the idempotency key of each step that has had its effect. */
  readonly calls: [name: string, key: string][];
}

const ignore = () => undefined;
const id = "order/1";

/** The recorded runs have passed the `finally`. A large note moves the journal out of the data. */
function work(cluster: TestCluster, { isMended, calls }: Outside, noteLength: number) {
  const step = (p: RunContext, name: string) =>
    p.step(name, ({ idempotencyKey }) => {
      if (name === "ship" && !isMended) throw new Failure("the depot is closed");
      calls.push([name, idempotencyKey]);
    });
  const order = workflow("order", { version: 1 }, async (p, hasBug: boolean) => {
    await p.step("note", () => "n".repeat(noteLength));
    try {
      if (hasBug && !isMended) throw new TypeError("a bug");
      await step(p, "ship");
    } finally {
      await step(p, "unlock");
    }
  });
  return cluster.worker({ workflows: [order], logger: { debug: ignore, info: ignore, warn: ignore, error: ignore } });
}

const cases = [
  { name: "a forced retry", layout: 10, hasBug: false, noteLength: 1 },
  { name: "a forced retry of a long journal", layout: 11, hasBug: false, noteLength: 100_000 },
  { name: "a bug", layout: 10, hasBug: true, noteLength: 1 },
];

type Recorded = Omit<Moment, "world"> & Pick<Outside, "calls">;

async function record({ hasBug, noteLength }: (typeof cases)[number]): Promise<Recorded> {
  const cluster = createTestCluster();
  const calls: Outside["calls"] = [];
  const worker = work(cluster, { isMended: false, calls }, noteLength);
  const run = await cluster.newClient({ onWarning: ignore }).start("order", hasBug, { id: "1" });
  await cluster.advance("1m");
  await worker.stop();
  if (!hasBug) await run.retry({ force: true });
  const node = cluster.node as MemoryNode;
  const recorded = { nowMs: cluster.time.now(), index: node.appliedIndex, records: node.view.entries(), calls };
  await cluster.close();
  return recorded;
}

beforeAll(async () => {
  if (process.env["RECORD"] === undefined) return;
  const fixture: Record<string, Recorded[]> = {};
  for (const one of cases) fixture[one.name] = [await record(one)];
  writeFixture("guarded", fixture);
});

test.for(cases)("$name continues, and uses no key twice", async ({ name, layout, hasBug, noteLength }) => {
  const { nowMs, calls, ...stored } = readFixture<Recorded>("guarded")[name]![0]!;
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  cluster.time.step(nowMs);
  await (cluster.node as MemoryNode).load(stored);
  expect((await cluster.client.getState(id)).Data).toMatchObject({ slct: layout });
  work(cluster, { isMended: true, calls }, noteLength);
  const run = cluster.newClient({ onWarning: ignore }).run(id);
  for (const force of hasBug ? [false, true] : []) {
    await run.resume({ force });
    await cluster.advance("1m");
  }
  await cluster.complete(run.result());
  expect([calls.map(([step]) => step), new Set(calls.map(([, key]) => key)).size]).toEqual([
    ["unlock", "ship", "unlock"],
    3,
  ]);
});
