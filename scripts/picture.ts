/**
 * Takes the picture docs/run.png: an order of the demo in the console. It needs `chromium` on the path.
 */
import { execFileSync } from "node:child_process";
import { setTimeout as pause } from "node:timers/promises";
import { chromium } from "playwright-core";
import { createClient } from "../sdk/client.ts";
import { largeOrder, openShop } from "../src/cli/local/shop.ts";
import { ProcessCluster } from "../test/e2e/harness.ts";

/** Long enough for the axis to shorten it. */
const approvalMs = 45_000;

const cluster = await ProcessCluster.open(1);
const executablePath = execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
const browser = await chromium.launch({ executablePath });
const { api } = cluster.member("n1");
const client = createClient(api);
const closeShop = await openShop(client);
try {
  await pause(approvalMs);
  await client.run(largeOrder).tell("approve", true);
  await client.run(largeOrder).result();
  const page = await browser.newPage({ viewport: { width: 1360, height: 820 } });
  await page.goto(`${api}/console#/run/${encodeURIComponent(largeOrder)}`);
  await page.getByLabel("Steps of payment").click();
  await page.getByTitle("charge", { exact: true }).click();
  await page.getByText("Failed attempts").waitFor();
  await page.screenshot({ path: "docs/run.png" });
} finally {
  await Promise.all([browser.close(), closeShop()]);
  await cluster.close();
}
