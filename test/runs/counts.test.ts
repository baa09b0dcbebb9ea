/** Counts and timelines say no more than they know. */
import { expect, test } from "vitest";
import { workflow } from "../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

const child = workflow("child", { version: 1 }, (p) => p.sleep("1h"));
const parent = workflow("parent", { version: 1 }, (p) => p.call(child, null, { id: "1" }));

test("states that are no runs do not count", async () => {
  const { client } = cluster;
  await client.start(child, null);
  for (const id of ["settings/1", "child/plain", "db"]) await client.putState(id, { Data: 1 });
  for (const filter of [{}, { type: "child" }])
    expect((await client.listRuns({ ...filter, counts: true })).Counts).toMatchObject({ pending: 1, completed: 0 });
});

test("the index counts many states, without those of the SDK", async () => {
  const { client } = cluster;
  await client.start(child, null);
  const Spawn = Array.from({ length: 600 }, (_, n) => ({ ID: `slct.limit/~rule/${n}` }));
  await client.putState("slct.limit/~def/child", { Spawn });
  expect((await client.listRuns({ counts: true })).Counts).toMatchObject({ pending: 1, completed: 0 });
});

test.for(["terminate", "cancel"] as const)(
  "after %s, only the wait for a child is shown as cancelled",
  async (verb) => {
    const { client } = cluster;
    quietWorker({ workflows: [parent, child] });
    const { id } = await client.start(parent, null);
    await cluster.untilQuiescent();
    await client.run(id)[verb]();
    await cluster.untilQuiescent();
    expect((await client.run("child/1").get()).Status).toBe("cancelled");
    expect((await client.getTimeline(id)).Records.filter(({ Child }) => Child)).toEqual(
      expect.arrayContaining([
        expect.objectContaining({ Kind: "spawn", Status: "completed" }),
        expect.objectContaining({ Kind: "select", Name: "result child/1", Status: "cancelled" }),
      ]),
    );
  },
);
