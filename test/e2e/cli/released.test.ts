/** The command of release 0.4.0 explains the runs of today's nodes. It throws for a problem whose code it does not know. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { workflow } from "../../../sdk/sdk.js";
import { cluster, quietWorker, useTestCluster } from "../../sdk/cluster-fixture.js";

useTestCluster({ namespace: undefined });

const main = join(import.meta.dirname, "../../released/0.4.0/build/src/main.js");

/** @returns the address at which another program reads the test cluster */
async function serveReads(): Promise<string> {
  const server = createServer((request, response) => {
    void cluster.fetch(`http://memory${request.url}`, { method: "GET" }).then(async (received) => {
      response.writeHead(received.status, Object.fromEntries(received.headers)).end(await received.text());
    });
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("it explains a run that is stuck behind another stuck run", async () => {
  const buggy = workflow("buggy", { version: 1 }, () => Promise.reject(new TypeError("oops")));
  const middle = workflow("middle", { version: 1 }, (p) => p.call(buggy, null, { id: "1" }));
  const top = workflow("top", { version: 1 }, (p) => p.call(middle, null, { id: "1" }));
  quietWorker({ workflows: [top, middle, buggy] });
  const run = await cluster.client.start(top, null, { id: "1" });
  await cluster.advance("2s");
  expect((await run.get()).Problem?.Code).toBe("stuck");

  const env = { XDG_CONFIG_HOME: "/nonexistent", SLCT_ENDPOINTS: await serveReads() };
  const slct = (verb: string) => promisify(execFile)(process.execPath, [main, "run", verb, run.id], { env });
  expect((await slct("why")).stdout).toContain("slct run resume buggy/1");
  expect((await slct("show")).stdout).toContain("waiting");
});
