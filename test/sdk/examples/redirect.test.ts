/** The run of docs/sdk/waiting.md that answers while it works. */
import { expect, test } from "vitest";
import { z } from "zod";
import { typed, workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

export const parcel = workflow(
  "parcel",
  { version: 1, requests: { redirect: { input: z.string(), output: typed<null>() } } },
  async (p, first: string) => {
    let address = first;
    let isShipped = false;
    void p.go(async (p) => {
      for (;;) {
        const r = await p.select({ redirect: p.request("redirect") });
        if (isShipped) {
          r.refuse("the parcel has left", "shipped");
          continue;
        }
        address = r.value;
        r.reply(null);
      }
    });
    await p.sleep("1h");
    isShipped = true;
    await p.step("ship", () => `shipped to ${address}`);
    await p.sleep("1 day");
    return address;
  },
);

test("a parcel takes a new address until it ships, even after a change of workers", async () => {
  const first = cluster.worker({ workflows: [parcel] });
  const run = await cluster.client.start(parcel, "Rome");
  await cluster.complete(run.ask("redirect", "Oslo"));
  await cluster.advance(2 * 3_600_000);
  await cluster.complete(first.stop());
  cluster.worker({ workflows: [parcel] });
  await expect(cluster.complete(run.ask("redirect", "Bern"))).rejects.toMatchObject({ code: "shipped" });
  expect(await cluster.complete(run.result())).toBe("Oslo");
});
