/** The code of a run may change the values that it gets. A replay gets them as they were at first. */
import { expect, onTestFinished, test } from "vitest";
import type { RunContext } from "../../../sdk/workflow/context.ts";
import { Failure, recv, workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

type Cart = { items: string[] };

const cart = (): Cart => ({ items: ["book"] });
const child = workflow("child", { version: 1 }, () => Promise.resolve(cart()));
const decline = () => {
  throw new Failure("declined", { details: cart() });
};

const sources: Readonly<Record<string, (p: RunContext) => PromiseLike<unknown>>> = {
  "a step": (p) => p.step("cart", cart),
  "a step with bytes": (p) => p.step("cart", () => ({ ...cart(), photo: new Uint8Array(1) })),
  "a signal": (p) => p.select({ one: p.inbox("cart") }).then(({ value }) => value),
  "a channel": (p) => p.select({ one: recv("carts") }).then(({ value }) => value),
  "a closed channel": (p) => p.select({ one: recv("closed") }).then(({ value }) => value),
  "a child": (p) => p.call(child, null),
  "a failure": (p) => p.step("pay", decline).then(undefined, (error: Failure) => error.details),
};

test.each(Object.entries(sources))("the value of %s", async (_, source) => {
  const order = workflow("order", { version: 1 }, async (p) => {
    const { items } = (await source(p)) as Cart;
    items.push("fee");
    await p.step("save", () => null);
    await p.sleep("1h");
    return items;
  });
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const first = cluster.worker({ workflows: [order, child] });
  await client.makeChannel("carts", 1);
  await client.send("carts", cart());
  await client.closeChannel("closed", cart());
  const run = await client.start(order, null, { id: "1" });
  await client.run(run.id).tell("cart", cart());
  await cluster.untilQuiescent();
  await cluster.complete(first.stop());
  cluster.worker({ workflows: [order, child] });
  expect(await cluster.complete(run.result())).toEqual(["book", "fee"]);
});
