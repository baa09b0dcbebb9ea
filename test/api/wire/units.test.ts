/**
 * Every duration in a body can have a unit. The routes for runs and definitions need it, and refuse names that they lack.
 */
import { expect, onTestFinished, test } from "vitest";
import { leaseMsOf } from "../../../api/wire/query.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";

const callback = (For: number | string) => ({ Type: 1, URI: "http://worker", Retry: { For } });

test.each([
  ["PUT /run/order%2F1", { Timeout: 600 }, "Timeout needs a unit"],
  ["PUT /run/order%2F1", { Timeout: "10m" }, undefined],
  ["POST /run/order%2F1/tell", { Inbox: "a", Start: { Timeout: 600 } }, "Timeout needs a unit"],
  ["PUT /definition/order", { Version: 1, Timeout: 600 }, "Timeout needs a unit"],
  ["PUT /definition/order", { Version: 1, Limits: [{ Kind: "rate", Value: "100/M" }] }, "minutes or months"],
  ["PUT /run/order%2F1", { Callback: callback(600) }, "Callback.Retry.For needs a unit"],
  ["PUT /run/order%2F1", { Callback: callback("10m") }, undefined],
  ["POST /run/order%2F1/fail", { Lock: "a", Error: { Message: "429" }, RetryAfter: 30 }, "RetryAfter needs a unit"],
  ["POST /run/order%2F1/terminate", { Reason: "a test", DryRun: true }, "has no field or parameter with this name"],
  ["POST /run/order%2F1/terminate?dryRun=true", {}, "has no field or parameter with this name"],
  ["POST /state/old/lock", { For: 60, Note: "mine" }, undefined],
])("%s %j", async (route, body, refusal) => {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  await cluster.client.putState("old", {});
  const [method = "", path] = route.split(" ");
  const headers = { "content-type": "application/json" };
  const response = await cluster.fetch(`http://memory${path}`, { method, headers, body: JSON.stringify(body) });
  if (refusal === undefined) expect(response.ok).toBe(true);
  else expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(refusal)]);
});

test.each([
  [90, 90_000],
  ["90s", 90_000],
  ["1m30s", 90_000],
  ["2h", 3_600_000],
])("a lease of %s lasts %d ms", (text, ms) => {
  expect(leaseMsOf(text)).toBe(ms);
});
