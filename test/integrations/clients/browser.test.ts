/**
 * A web page in Chromium: through nginx it uses the API with fetch and EventSource. From another origin it can read nothing.
 */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freeRun } from "../../../src/node/free-ports.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { openPage } from "./chromium.ts";
import { startProxy } from "./proxies.ts";
import { needs } from "../../needs.ts";

test.runIf(needs("chromium", "nginx"))("a page uses the API through nginx, and not across origins", async () => {
  const cluster = await ProcessCluster.open(1);
  const node = cluster.member(cluster.ids[0] ?? "").api;
  const dir = join(cluster.dir, "nginx");
  const front = await startProxy("nginx", { dir, port: await freeRun(1), nodes: [new URL(node).host] });
  copyFileSync(join(import.meta.dirname, "page.html"), join(dir, "page.html"));
  const page = `${front.url}/page.html?node=${encodeURIComponent(node)}`;
  const browser = openPage(page, join(dir, "profile"));
  try {
    let seen: unknown;
    while (seen === undefined && !browser.hasEnded) {
      const response = await fetch(`${node}/events?prefix=seen&after=0&wait=5`);
      const { Events } = (await response.json()) as { Events: readonly object[] };
      if (Events.length > 0) seen = ((await (await fetch(`${node}/state/seen`)).json()) as { Data: unknown }).Data;
    }
    expect(seen).toEqual({ created: 201, event: "page-1", polled: ["page-1"], directly: "refused" });
  } finally {
    await browser.close();
    await front.stop();
    await cluster.close();
  }
});
