/** A worker outside of a test reads the source of its workflows. */
import { expect, onTestFinished, test, vi } from "vitest";
import { worker, workflow, type WorkerOptions } from "../../../../sdk/sdk.js";
import { cluster, useTestCluster } from "../../cluster-fixture.js";

useTestCluster();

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

test("it warns of an outer variable after its start, unless the guard is off", async () => {
  const unguarded = warningsOf({ guard: "off" });
  const guarded = warningsOf({});
  expect(guarded).toEqual([]);
  const warning = expect.stringContaining('workflow sum: "total" is changed in a step') as unknown;
  await vi.waitFor(() => expect(guarded).toEqual([warning]), 10_000);
  expect(unguarded).toEqual([]);
});
