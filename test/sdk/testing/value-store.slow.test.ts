/**
 * The store for large values in the test kit, in virtual time.
 */
import { afterEach, expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { createTestCluster, type TestCluster } from "../../../src/testing/testing.ts";

let cluster: TestCluster;
afterEach(() => cluster.close());

const large = "x".repeat(5_000_000);

test("a run waits for a store that is down, and its step runs once", async () => {
  let steps = 0;
  const report = workflow("report", { version: 1 }, async (p, text: string) => {
    const made = await p.step("make", () => (steps++, cluster.setValueStore("down"), `${text}!`));
    return made.length;
  });
  cluster = createTestCluster({ largeValues: true });
  cluster.worker({ workflows: [report], warn: () => undefined });
  const run = await cluster.client.start(report, large);
  await cluster.advance("1 min");
  expect(await cluster.client.run(run.id).get()).toMatchObject({ Status: "running" });
  cluster.setValueStore("up");
  expect(await cluster.complete(run.result())).toBe(large.length + 1);
  expect(steps).toBe(1);
});

test("without the option there is no store", () => {
  cluster = createTestCluster();
  expect(() => cluster.setValueStore("down")).toThrow("largeValues: true");
});
