/** A worker says what it can run, and `GET /workers` shows it. */
import { expect, test } from "vitest";
import type { WorkersOut } from "../../../protocol/http/runs.ts";
import { isServed, servesLengthMax } from "../../../protocol/serves.ts";
import { activity, implement, workflow } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const order = (version: string, more = {}) => workflow("order", { version, ...more }, () => Promise.resolve(null));

async function workers(query = "") {
  await cluster.untilQuiescent();
  const response = await cluster.fetch(`http://memory/workers${query}`, {
    headers: { authorization: "Bearer slct_test" },
  });
  return response.ok ? ((await response.json()) as WorkersOut).Workers : response.status;
}

test("versions and activities of any text arrive, and a worker is active until it stops", async () => {
  const odd = ["a,b", "100%2C", "1+1 &=?", "версия\n"];
  const worker = cluster.worker({
    name: "pay",
    workflows: [...odd.map((one) => order(one)), order("3", { migrate: () => ({}) })],
    activities: [implement(activity<null, null>("ocr", "scan"), () => null)],
  });
  const Types = [
    { Type: "app:ocr", Serves: ["scan"] },
    { Type: "app:order", Serves: [...odd, "3", "<=3"] },
  ];
  await cluster.advance("1 day");
  expect(await workers()).toMatchObject([{ Name: "pay", Active: true, Types }]);
  expect(await workers("?prefix=other:")).toBe(403);
  await worker.stop();
  await cluster.advance("6s");
  expect(await workers()).toMatchObject([{ Name: "pay", Active: false, Types }]);
});

test("a list that is too long is left out, and the worker still polls", async () => {
  cluster.worker({ workflows: [order("1"), order("v".repeat(servesLengthMax))] });
  expect(await workers()).toEqual([expect.objectContaining({ Active: true, Types: [{ Type: "app:order" }] })]);
});

test.each([
  [["1", "2"], "2", true],
  [["1", "2"], "3", false],
  [["10", "<=10"], "9", true],
  [["10", "<=10"], "11", false],
  [["10", "<=10"], "beta", true],
])("%j serves %s: %s", (serves, version, expected) => {
  expect(isServed(serves, version)).toBe(expected);
});
