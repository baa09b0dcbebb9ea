/**
 * docs/sdk/workers.md: its example runs, and its table has all metrics.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { createTestCluster } from "slct/testing";
import { observed, welcome } from "../../../examples/logs.ts";

const text = readFileSync(new URL("../../../docs/sdk/workers.md", import.meta.url), "utf8");

test("a worker with a log and a page of metrics", async () => {
  const cluster = createTestCluster();
  const lines: unknown[] = [];
  const write = (...line: unknown[]) => lines.push(line[0]);
  const { running, page } = observed(cluster.client, 0, { debug: write, info: write, warn: write, error: write });
  await once(page, "listening");
  const run = await cluster.client.start(welcome, { to: "ada" });
  await cluster.client.send("confirmed-ada", true, { wait: "1m" });
  await run.result({ wait: "1m" });
  expect(lines).toEqual(["waiting for the address to be confirmed", "sending", "welcomed"]);
  const answer = await fetch(`http://127.0.0.1:${(page.address() as AddressInfo).port}`);
  expect(answer.headers.get("content-type")).toMatch(/^text\/plain; version=0\.0\.4/);
  const metrics = await answer.text();
  const names = [...metrics.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name, type]) => `| \`${name}\` | ${type} |`);
  const rows = [...text.matchAll(/^\| `slct_\w+` \| \w+ \|/gm)].map(([row]) => row);
  expect(rows.sort()).toEqual(names.sort());
  await running.stop();
  page.close();
  await cluster.close();
});
