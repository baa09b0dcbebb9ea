/**
 * The workflow in bash, which knows only the page of the protocol.
 */
import { spawn } from "node:child_process";
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { needs } from "../../needs.ts";
import { root } from "../../tidy/sources.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";

test.runIf(needs("bash", "curl", "jq"))("a worker in bash completes and cancels runs", async () => {
  const cluster = await ProcessCluster.open(1);
  onTestFinished(() => cluster.close());
  const { api } = cluster.member("n1");
  // It ends with its session, and so with the node.
  spawn("bash", ["examples/bash/release.sh"], {
    cwd: root,
    env: { ...process.env, SLCT_ENDPOINTS: api },
    stdio: "inherit",
  });
  const client = createClient({ endpoints: api });
  const [approved, cancelled] = [await client.start("release", "1.4"), await client.start("release", "1.5")];
  for (const run of [approved, cancelled])
    await waitFor("the wait", async () => (await run.get()).Status === "waiting");

  await approved.tell("approve", "the team");
  await cancelled.cancel();
  expect(await approved.result({ wait: "30s" })).toBe("built 1.4, approved by the team");
  await expect(cancelled.result({ wait: "30s" })).rejects.toMatchObject({ code: "cancelled" });
});
