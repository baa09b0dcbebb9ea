/** A run that continues within `linger` stays in the memory of its worker. */
import { expect, test } from "vitest";
import { activity, implement, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const ping = activity("pings", "ping");
const events = 5;

test.for<[string, (p: RunContext) => PromiseLike<unknown>]>([
  ["timers", (p) => p.sleep(20)],
  ["signals", (p) => p.inbox("go")],
  ["activities", (p) => p.call(ping)],
])("%s cause no replay, although other workers poll", async ([kind, wait]) => {
  let calls = 0;
  const job = workflow("job", { version: 1 }, async (p) => {
    calls += 1;
    for (let n = 0; n < events; n++) await wait(p);
  });
  for (let n = 0; n < 2; n++)
    cluster.worker({ workflows: [job], activities: [implement(ping, () => undefined)], guard: "off" });
  const { id } = await cluster.client.start(job, null);
  for (let n = 0; kind === "signals" && n < events; n++) {
    await cluster.untilQuiescent();
    await cluster.client.run(id).tell("go", n);
  }
  await cluster.complete(cluster.client.run(id).result());
  expect(calls).toBe(1);
});
