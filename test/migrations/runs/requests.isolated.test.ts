/** A request that is repeated across the upgrade of its program takes effect once. */
import { expect, test } from "vitest";
import { cluster, useTestCluster } from "../../sdk/cluster-fixture.ts";
import { releases } from "../sdks.ts";

useTestCluster();

test("A signal in a namespace is stored once, even if the upgraded program repeats it.", async () => {
  const options = { endpoints: "http://cluster", fetch: cluster.fetch, namespace: "app", token: "slct_test" };
  const before = releases.previous.createClient(options);
  const after = releases.today.createClient(options);
  const { id } = await after.start("order");
  const unread = async () => (await after.getChannel(`${id}/~in/paid`))?.Values;
  await before.run(id).tell("paid", 1, { requestId: "payment-7" });
  expect(await unread()).toBe(1);
  await after.run(id).tell("paid", 1, { requestId: "payment-7" });
  expect(await unread()).toBe(1);
});
