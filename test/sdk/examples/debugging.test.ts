/**
 * docs/sdk/debugging.md: what `slct run why` says of a run, and the trace of a saved run.
 */
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { createTestCluster } from "slct/testing";
import { readFacts } from "../../../src/cli/why/facts.ts";
import { whyText } from "../../../src/cli/why/text.ts";
import { trace } from "../../../examples/debugging.ts";
import { order } from "../../../examples/order.ts";

test("`slct run why` prints what the page shows", async () => {
  const cluster = createTestCluster();
  cluster.worker({ workflows: [order] });
  await cluster.client.start(order, { id: "17", total: 30 }, { id: "17" });
  await cluster.advance("41 min");
  const facts = await readFacts(cluster.client, "order/17");
  await cluster.close();
  vi.setSystemTime(cluster.time.now());
  onTestFinished(() => void vi.useRealTimers());
  const page = await readFile(new URL("../../../docs/sdk/debugging.md", import.meta.url), "utf8");
  expect(/\$ slct run why order\/17\n([^`]*)/.exec(page)?.[1]).toBe(whyText(facts));
});

test("a saved run shows what it waits for", async () => {
  const cluster = createTestCluster();
  cluster.worker({ workflows: [order] });
  await cluster.client.start(order, { id: "17", total: 30 }, { id: "17" });
  await cluster.untilQuiescent();
  const folder = await mkdtemp(join(tmpdir(), "slct-"));
  await writeFile(join(folder, "order-17.json"), JSON.stringify(await cluster.client.getState("order/17")));
  expect(await trace(join(folder, "order-17.json"))).toEqual([
    expect.stringMatching(/^1 recv paid-17 \| recv cancel-17 \| time \(order\.ts:\d+\): "open"$/),
  ]);
  await rm(folder, { recursive: true });
  await cluster.close();
});
