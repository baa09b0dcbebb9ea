/** A request that is repeated across the upgrade of its program takes effect once. */
import { expect, test } from "vitest";
import * as today from "../../sdk/client.ts";
import { rule } from "./rule.ts";
import { cluster, useStage } from "./stage.ts";

const previous = (await import(new URL("../migrations/previous/sdk.js", import.meta.url).href)) as typeof today;

useStage();

test.fails("A signal in a namespace is stored once, even if the upgraded program repeats it.", async () => {
  const options = { endpoints: "http://cluster", fetch: cluster.fetch, namespace: "app", token: "slct_test" };
  const before = previous.createClient(options);
  const after = today.createClient(options);
  const { id } = await after.start("order");
  const unread = async () => (await after.getChannel(`${id}/~in/paid`))?.Values;
  await before.run(id).tell("paid", 1, { requestId: "payment-7" });
  expect(await unread()).toBe(1);
  await after.run(id).tell("paid", 1, { requestId: "payment-7" });
  rule(await unread()).toBe(1);
});
