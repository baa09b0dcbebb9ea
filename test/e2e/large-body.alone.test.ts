/** The options allow a very large body. Such a request is written or refused, and later writes work in both cases. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster } from "./harness.ts";

const mebibyte = 1024 * 1024;

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3, ["--body-bytes-max", String(64 * mebibyte)]);
});
afterAll(() => cluster.close());

test("large requests at the leader and at a follower", async () => {
  const leader = await cluster.leader();
  const follower = cluster.ids.find((id) => id !== leader) ?? "";
  for (const node of [leader, follower]) {
    const put = async (id: string, bytes: number) => {
      const body = { Data: "x".repeat(bytes), Selects: [] };
      return (await cluster.call(`/state/${node}-${id}`, { method: "PUT", body, node, once: true })).status;
    };
    expect([node, await put("fits", 19.5 * mebibyte)]).toEqual([node, 201]);
    expect([node, await put("too-large", 21 * mebibyte)]).toEqual([node, 413]);
    expect([node, await put("after", 1)]).toEqual([node, 201]);
  }
}, 60_000);
