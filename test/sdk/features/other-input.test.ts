/** A second start with another input has no effect, so it gets a warning. A repeated start gets none. */
import { describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { encrypted } from "../../../sdk/client.js";
import { accepts, external, workflow, type ProcessContext } from "../../../sdk/sdk.js";
import { cluster, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

type Order = Readonly<Record<string, number>>;

const order = workflow("order", { version: 1 }, (p, input: Order) => p.sleep("1h").then(() => input));
const cents = z.number().transform((euros) => euros * 100);
const pay = workflow(
  "pay",
  { version: 1 },
  accepts(cents, (_: ProcessContext, amount) => Promise.resolve(amount)),
);
const shop = workflow(
  "shop",
  { version: 1 },
  async (p, input: Order) => void (await p.call(order, input, { id: "1" })),
);
const warning = expect.stringContaining("order/1 exists with another input") as unknown;

function setUp(isEncoded = false) {
  const warnings: string[] = [];
  const warn = (text: string) => void warnings.push(text);
  const options = isEncoded ? { codec: encrypted(new Uint8Array(32), { covers: "all" }) } : {};
  cluster.worker({ workflows: [order, pay, shop], warn, ...options });
  return { warnings, client: cluster.newClient({ onWarning: warn, ...options }) };
}

describe.for([
  { by: "a client", isEncoded: false },
  { by: "a client", isEncoded: true },
  { by: "a parent", isEncoded: false },
  { by: "a parent", isEncoded: true },
])("a second start by $by, encoded: $isEncoded", ({ by, isEncoded }) => {
  test.for(["1s", "2h"])("gets a warning only for another input, after %s", async (time) => {
    const { client, warnings } = setUp(isEncoded);
    const start = async (input: Order) => {
      await (by === "a client" ? client.start(order, input, { id: "1" }) : client.start(shop, input));
      await cluster.advance(time);
    };
    await start({ apples: 1, pears: 2 });
    await start({ pears: 2, apples: 1 });
    expect(warnings).toEqual([]);
    await start({ apples: 5 });
    // A worker decodes the other input beside its run, and that takes real time.
    await vi.waitFor(() => expect(warnings).toEqual([warning]), 10_000);
  });
});

test("an input that a schema has transformed is not another one", async () => {
  const { client, warnings } = setUp();
  await client.start(external(pay), 3, { id: "1" });
  await cluster.advance("1s");
  await client.start(external(pay), 3, { id: "1" });
  await client.start("pay", 3, { id: "1" });
  await client.start(pay, 300, { id: "1" });
  expect(warnings).toEqual([]);
});
