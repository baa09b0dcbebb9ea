/** Changes of the members by the chaos tool, in a real cluster, also when two changes happen at the same time. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { ChaosCluster } from "../../tools/chaos/cluster.ts";
import { removeNode, addNode } from "../../tools/chaos/operator.ts";
import { ProxyNetwork } from "../../tools/chaos/network/proxy-network.ts";
import { Random } from "../../tools/random.ts";
import { waitFor } from "../e2e/harness.ts";

async function openCluster(): Promise<ChaosCluster> {
  const dir = await mkdtemp(join(tmpdir(), "slct-operator-"));
  onTestFinished(() => rm(dir, { recursive: true, force: true }));
  const network = new ProxyNetwork(new Random(1));
  onTestFinished(() => network.close());
  const cluster = await ChaosCluster.open({ dir, size: 1, network, flags: [], env: () => ({}) });
  onTestFinished(() => cluster.close());
  return cluster;
}

async function members(cluster: ChaosCluster): Promise<string[]> {
  const response = await fetch(`${cluster.apiOf("n1")}/cluster`);
  const { Nodes } = (await response.json()) as { Nodes: { ID: string }[] };
  return Nodes.map(({ ID }) => ID);
}

test("adding a node ends when another change removes that node", async () => {
  const cluster = await openCluster();
  const growing = [addNode(cluster), addNode(cluster)];
  await waitFor("both to be on their way", () => cluster.ids.length === 3);
  // n2 may be removed before the cluster knows it, n3 is removed after that.
  await removeNode(cluster, "n2");
  await waitFor("n3 to be known", async () => (await members(cluster)).includes("n3"));
  await removeNode(cluster, "n3");
  const outcomes = await Promise.all(growing);
  expect(outcomes.map(({ id }) => id)).toEqual(["n2", "n3"]);
  expect(cluster.ids).toEqual(["n1"]);
  expect(await members(cluster)).toEqual(["n1"]);
}, 60_000);

test("adding a node ends when it votes", async () => {
  const cluster = await openCluster();
  expect(await addNode(cluster)).toEqual({ id: "n2", outcome: "votes" });
  expect((await cluster.status("n1"))?.Voter).toBe(true);
  expect((await cluster.status("n2"))?.Voter).toBe(true);
}, 60_000);
