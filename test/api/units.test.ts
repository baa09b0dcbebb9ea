/**
 * Every duration in a body can have a unit. A bare number gets a warning where its field has two meanings.
 */
import { expect, onTestFinished, test } from "vitest";
import { leaseMsOf } from "../../api/wire/query.js";
import { workflow } from "../../sdk/sdk.js";
import { createTestCluster } from "../../src/testing/testing.js";

const callback = (For: number | string) => ({ Type: 1, URI: "http://worker", Retry: { For } });

test.each([
  ["PUT /run/order%2F1", { Timeout: 600 }, "no-unit Timeout=600ms"],
  ["PUT /run/order%2F1", { Timeout: "10m" }, null],
  ["POST /run/order%2F1/tell", { Inbox: "a", Start: { Timeout: 600 } }, "no-unit Start.Timeout=600ms"],
  ["PUT /definition/order", { Version: 1, Timeout: 600 }, "no-unit Timeout=600s"],
  ["PUT /run/order%2F1", { Callback: callback(600) }, "no-unit Callback.Retry.For=600ms"],
  ["PUT /run/order%2F1", { Callback: callback("10m") }, null],
  ["POST /state/old/lock", { For: 60 }, null],
  ["POST /state/old/lock", { For: "1m" }, null],
  ["POST /state/old/lock", { For: 60_000 }, "no-unit For=60000s"],
])("%s %j", async (route, body, warning) => {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  await cluster.client.putState("old", {});
  const [method = "", path] = route.split(" ");
  const headers = { "content-type": "application/json" };
  const response = await cluster.fetch(`http://memory${path}`, { method, headers, body: JSON.stringify(body) });
  expect([response.ok, response.headers.get("slct-warning")]).toEqual([true, warning]);
});

test.each([
  [90, 90_000],
  ["90s", 90_000],
  ["1m30s", 90_000],
  ["2h", 3_600_000],
])("a lease of %s lasts %d ms", (text, ms) => {
  expect(leaseMsOf(text)).toBe(ms);
});

test("the SDK causes no such warning", async () => {
  const cluster = createTestCluster();
  onTestFinished(() => cluster.close());
  const warnings: string[] = [];
  const client = cluster.newClient({ onWarning: (one) => warnings.push(one) });
  const order = workflow("order", { version: 1 }, () => Promise.resolve());
  await client.start(order, null, { id: "1", timeout: 600 });
  const headers = { "content-type": "application/json" };
  const body = JSON.stringify({ CodeVersion: 1, Callback: callback("10m") });
  await cluster.fetch("http://memory/run/order%2F2", { method: "PUT", headers, body });
  await client.fork("order/2");
  expect(warnings).toEqual([]);
});
