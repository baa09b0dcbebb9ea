/** A worker outside of a test reads the source of its workflows. */
import { expect, onTestFinished, test, vi } from "vitest";
import { serve, worker, workflow, type WorkerOptions } from "../../../../sdk/sdk.js";
import { cluster, useTestCluster } from "../../cluster-fixture.js";
import { callOnce } from "../calls.js";

useTestCluster({ namespace: undefined });

const sum = workflow("sum", { version: 1 }, async (p) => {
  let total = 0;
  await p.step("add", () => void (total += 5));
  return total;
});

function warningsOf(options: Pick<WorkerOptions, "guard">): string[] {
  const warnings: string[] = [];
  const warn = (text: string) => void warnings.push(text);
  const started = worker({ workflows: [sum], client: cluster.client, warn, ...options });
  onTestFinished(() => started.stop());
  return warnings;
}

test("a worker and serve warn of an outer variable, unless the guard is off", async () => {
  const unguarded = warningsOf({ guard: "off" });
  const guarded = warningsOf({});
  const served: string[] = [];
  const handler = serve({
    workflows: [sum],
    client: cluster.client,
    unsigned: true,
    warn: (text) => served.push(text),
  });
  const { id } = await cluster.client.start(sum, null, { callback: "http://app/slct" });
  expect(guarded).toEqual([]);
  await callOnce(cluster, handler, id);
  const warning = expect.stringContaining('workflow sum: "total" is changed in a step') as unknown;
  await vi.waitFor(() => expect([guarded, served]).toEqual([[warning], [warning]]), 10_000);
  expect(unguarded).toEqual([]);
});
