/**
 * What a client leaves behind, and when the cluster deletes it: the state of a take, and a closed channel.
 */
import { expect, onTestFinished, test } from "vitest";
import { take } from "../../../sdk/client.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

function stage() {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  return { cluster, client: cluster.client };
}

test("a take that nobody frees is deleted after the retention time", async () => {
  const { cluster, client } = stage();
  const holders = async () => (await client.listStates({ prefix: "slct.holder/" })).States.map(({ Status }) => Status);
  await client.putLimit("db", 1);
  await cluster.complete(client.select({ go: take("db") }, { lease: "1m" }));
  await cluster.advance("6d");
  expect(await holders()).toEqual(["paused"]);
  await cluster.advance("2d");
  expect(await holders()).toEqual([]);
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
