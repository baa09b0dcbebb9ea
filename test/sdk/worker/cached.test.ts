/**
 * The waiting runs that a worker keeps in memory: those that have ended without it make room for the others.
 */
import { expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const quick = workflow("quick", { version: 1 }, () => Promise.resolve());

test.each([
  ["terminated", (id: string) => cluster.client.run(id).terminate()],
  ["deleted", (id: string) => cluster.client.deleteState(id, { force: true })],
])("a run that was %s leaves the memory, and one that waits stays there", async (_, end) => {
  const executed: string[] = [];
  const order = workflow<null, void>("order", { version: 1 }, async (p) => {
    executed.push(p.info.key);
    await p.sleep("1 day");
  });
  const startOrder = async (id: string) => {
    const started = await cluster.client.start(order, null, { id });
    await cluster.untilQuiescent();
    return started;
  };
  cluster.worker({ workflows: [order, quick], cached: 3, linger: 0 });
  const oldest = await startOrder("oldest");
  const ended = await startOrder("ended");

  // The first look finds both runs open.
  await cluster.advance("1m");
  await startOrder("third");
  await end(ended.id);
  await cluster.advance("1m");
  // A worker looks when it leaves a run, and this one takes no room.
  await cluster.client.start(quick, null);
  await cluster.untilQuiescent();
  await startOrder("fourth");

  await cluster.complete(oldest.result());
  expect(executed).toEqual(["oldest", "ended", "third", "fourth"]);
});
