/** The moment from which a rate counts a run. */
import { expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

// The response to that write can be late. The step would then begin less than a period before that of the next run.
test.for([
  ["gets its version", undefined, 3],
  ["announces its step", "1", 1],
] as const)("a run that first %s in a write counts only when the step has begun", async ([, version, attempts]) => {
  const events: string[] = [];
  const job = workflow("job", { version: 1, rate: "1/s" }, (p) =>
    p.step("call", () => void events.push("begun"), { retry: { attempts } }),
  );
  cluster.onRequest = ({ body }) => void (body?.includes('"Spend"') && events.push("counted"));
  quietWorker({ workflows: [job] });
  const start = { method: "PUT", headers: { "content-type": "application/json" }, body: "{}" };
  await (version ? cluster.client.start(job) : cluster.fetch("http://slct.test/run/job%2F1", start));
  await cluster.advance("1s");
  expect(events).toEqual(["begun", "counted"]);
});
