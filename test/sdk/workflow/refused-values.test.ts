/** A value that JSON would change is refused, and a replay must repeat that refusal. */
import { expect, test } from "vitest";
import { cluster, failureOf, start, useTestCluster } from "../cluster-fixture.js";

useTestCluster();

const value = { order: 17, tags: new Set(["new"]), share: NaN };

test("a refusal is repeated in each replay", async () => {
  await cluster.client.makeChannel("out", 2);
  const { result } = await start(async (p) => {
    const { code } = await failureOf(Promise.resolve().then(() => p.send("out", value)));
    await p.send("out", "instead");
    for (const pause of ["1s", "1s"]) await p.sleep(pause);
    return code;
  });
  expect(await cluster.complete(result())).toBe("not_durable");
  expect(await cluster.client.getChannel("out")).toMatchObject({ Values: 1 });
});
