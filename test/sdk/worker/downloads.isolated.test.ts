/**
 * The download of a large value leaves nothing in memory.
 */
import { getEventListeners } from "node:events";
import { expect, onTestFinished, test, vi } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ largeValues: true });

// Node.js never collects a signal of `AbortSignal.any` that has a listener.
test("a download leaves no listener on its signal", async () => {
  const any = vi.spyOn(AbortSignal, "any");
  onTestFinished(() => any.mockRestore());
  const scan = workflow("scan", { version: 1 }, async (p) => {
    const image = await p.step("scan", () => new Uint8Array(300_000));
    await p.sleep("1m");
    return image.length;
  });
  const worker = cluster.worker({ workflows: [scan], cached: 0 });
  const run = await cluster.client.start(scan, null);
  expect(await cluster.complete(run.result())).toBe(300_000);
  // An open poll has such a signal too.
  await cluster.complete(worker.stop());
  await cluster.untilQuiescent();

  const signals = any.mock.results.map(({ value }) => value as AbortSignal);
  expect(signals).not.toEqual([]);
  expect(signals.flatMap((signal) => getEventListeners(signal, "abort"))).toEqual([]);
});
