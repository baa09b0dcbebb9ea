/** A worker whose only slot is busy keeps its run through a rotation, although it sends nothing but heartbeats. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { hashOf } from "../../../api/access/tokens.ts";
import { createClient } from "../../../sdk/client.ts";
import { worker, workflow } from "../../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "../harness.ts";

test("a step that runs during a rotation runs once, and its result is stored", async () => {
  const dir = mkdtempSync(join(tmpdir(), "slct-rotation-"));
  const [tokens, tokenFile] = [join(dir, "tokens"), join(dir, "token")];
  const allow = (token: string) => writeFileSync(tokens, `ops admin ${hashOf("ops")}\nshop write * ${hashOf(token)}\n`);
  allow("old");
  writeFileSync(tokenFile, "old\n");
  vi.stubEnv("SLCT_TOKEN", "ops");
  const cluster = await ProcessCluster.open(1, ["--", "--tokens-file", tokens]);
  const endpoints = cluster.member("n1").api;
  const [begun, released] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
  const charge = () => (begun.resolve(), released.promise);
  const order = workflow("order", { version: 1 }, (p) => p.step("charge", charge, { retry: { attempts: 1 } }));
  const warnings: string[] = [];
  const running = worker({
    endpoints,
    tokenFile,
    workflows: [order],
    concurrency: 1,
    warn: (text) => warnings.push(text),
  });
  onTestFinished(async () => {
    await running.stop();
    await cluster.close();
    vi.unstubAllEnvs();
    rmSync(dir, { recursive: true });
  });
  const client = createClient(endpoints);
  const run = await client.start(order, null, { id: "1" });
  await begun.promise;
  writeFileSync(tokenFile, "\uFEFFnext\r\n");
  allow("next");
  // A node ends the leases of a worker whose heartbeats it has refused for 3.5 s.
  const rotatedMs = Date.now();
  await waitFor("the time in which a lease would end", async () => {
    expect((await run.get()).Status).toBe("running");
    return Date.now() - rotatedMs > 6500;
  });
  released.resolve("paid");
  expect(await run.result({ wait: "20s" })).toBe("paid");
  expect(await (await client.start(order, null, { id: "2" })).result({ wait: "20s" })).toBe("paid");
  expect(warnings).toEqual([]);
});
