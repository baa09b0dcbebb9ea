/** Whole nodes in one process, with links in memory. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { ids, SnapshotCluster } from "./snapshots/snapshot-cluster.ts";

let cluster: SnapshotCluster;
beforeEach(async () => {
  cluster = new SnapshotCluster();
  await Promise.all(ids.map((id) => cluster.start(id, { config: { requestTimeoutMs: 30_000 } })));
  await cluster.write(1);
});
afterEach(() => cluster.close());

test("a request that was lost with a link is sent again as soon as the link is up", async () => {
  const follower = ids.find((id) => id !== cluster.leader()) ?? "";
  cluster.network.isolate(follower);
  const response = cluster.node(follower).submit({ kind: "make", chan: "c", buffer: 1 });
  for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve));
  cluster.network.heal();
  expect((await response).outcome).toMatchObject({ ok: true });
});
