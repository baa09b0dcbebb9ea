/** A run whose commit meets the quota `states=` of its worker's token. */
import { expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { batch, workflow, worker } from "../../../sdk/sdk.ts";
import { TokenFixture } from "../token-fixture.ts";

const api = new TokenFixture();

test("a window and a parent name the quota, repeat no step, and continue when there is room", async () => {
  api.use({ shop: "write shop: states=2" });
  const client = createClient({ endpoints: api.server.url, namespace: "shop", token: "shop" });
  let steps = 0;
  const child = workflow("child", { version: 1 }, (_, input: number[]) => Promise.resolve(input));
  const parent = workflow("parent", { version: 1 }, async (p) => p.call(child, [await p.step("count", () => ++steps)]));
  const rows = batch("rows", child, { maxSize: 1, maxWait: "1h" });
  await rows.add(client, "1", 7);
  await client.start(parent, null, { id: "1" });
  const working = worker({ workflows: [rows, parent, child], client, grace: 0, warn: () => undefined });
  try {
    for (const id of ["rows/1", "parent/1"])
      await expect
        .poll(async () => (await client.run(id).get()).Problem?.Message, { timeout: 10_000 })
        .toContain("the quota of states is full. The token shop has 2 states.");
    api.use({ shop: "write shop:" });
    await client.run("rows/1").result();
    expect(await client.run("parent/1").result()).toEqual([1]);
  } finally {
    await working.stop();
  }
});

test("ended runs keep a token from starting runs, but not an open run from starting its children", async () => {
  api.use({ depot: "write depot: states=2" });
  const client = createClient({ endpoints: api.server.url, namespace: "depot", token: "depot" });
  const child = workflow("child", { version: 1 }, (_, n: number) => Promise.resolve(n));
  const parent = workflow("parent", { version: 1 }, async (p) => [
    await p.call(child, 1),
    await p.call(child, 2),
    await p.call(child, 3),
  ]);
  const working = worker({ workflows: [parent, child], client, grace: 0, warn: () => undefined });
  try {
    expect(await (await client.start(parent, null, { id: "1" })).result({ wait: "20s" })).toEqual([1, 2, 3]);
    await expect(client.putState("parent/2", {}, { retry: false })).rejects.toThrow("has 2 states");
  } finally {
    await working.stop();
  }
});
