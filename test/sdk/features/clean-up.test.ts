/**
 * What a client leaves behind, and when the cluster deletes it: the state of a take, and a closed channel.
 */
import { expect, onTestFinished, test } from "vitest";
import { take } from "../../../sdk/client.js";
import { createTestCluster } from "../../../src/testing/testing.js";

function stage(clusterVersion = 4) {
  const cluster = createTestCluster({ clusterVersion });
  onTestFinished(() => cluster.close());
  return { cluster, client: cluster.client };
}

test.each([
  [4, []],
  [3, ["paused"]],
])("in cluster version %i, a take that nobody frees leaves %j after the retention time", async (version, left) => {
  const { cluster, client } = stage(version);
  const holders = async () => (await client.listStates({ prefix: "slct.holder/" })).States.map(({ Status }) => Status);
  await client.putLimit("db", 1);
  await cluster.complete(client.select({ go: take("db") }, { lease: "1m" }));
  await cluster.advance("6d");
  expect(await holders()).toEqual(["paused"]);
  await cluster.advance("2d");
  expect(await holders()).toEqual(left);
});

test("a closed channel is deleted after its keepFor, unless it has an owner or was closed again", async () => {
  const { cluster, client } = stage();
  const closed = async () =>
    (await client.listChannels()).Channels.filter(({ Closed }) => Closed).map(({ Chan }) => Chan);
  await client.putState("owner", { Own: ["owned"], Selects: [{ ID: "s", Cases: [{ Op: "recv", Chan: "never" }] }] });
  for (const chan of ["again", "owned", "timed"]) await client.closeChannel(chan, undefined, { keepFor: "30d" });
  await client.deleteChannel("again");
  await client.closeChannel("again");
  await cluster.advance("29d");
  expect(await closed()).toEqual(["again", "owned", "timed"]);
  await cluster.advance("2d");
  expect(await closed()).toEqual(["again", "owned"]);
});
