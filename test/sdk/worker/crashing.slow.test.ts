/** A run that ends its worker each time it runs, beside others. */
import { expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

test("W37 a run that crashes its worker is paused, and those beside it get their results", async () => {
  const work = workflow<null, number>("work", { version: 1 }, async (p) => {
    await p.step("slow", async () => {
      for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
    });
    return p.info.attempt;
  });
  const crash = workflow<null, void>("crash", { version: 1 }, (p) =>
    p.step("crash", () => {
      worker.kill();
      worker = begin();
      return new Promise<void>(() => undefined);
    }),
  );
  const begin = () => cluster.worker({ workflows: [work, crash] });
  const { client } = cluster;
  const calm = await Promise.all(Array.from({ length: 30 }, () => client.start(work, null)));
  const culprit = await client.start(crash, null);
  let worker = begin();
  await cluster.complete(Promise.all(calm.map((one) => one.result())), { within: "1 hour" });
  await cluster.advance("10m");
  expect(await client.getState(culprit.id)).toMatchObject({ Status: "paused" });
});
