/**
 * The upgrades from 0.3.0 and 0.4.0 as docs/upgrades.md describes them, with real builds of the releases, tokens and TLS.
 * Runs of every kind are in flight during each step, and during the rise of the cluster version: those of shop.ts and
 * support.ts, and from 0.4.0 on those of payments.ts. The old workers continue in the new cluster version for a while.
 */
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.js";
import { needs } from "../../needs.js";
import { waitFor } from "../../e2e/harness.js";
import { effectsOf, expectAllTicks } from "../../e2e/released/effects.js";
import type { Site } from "../../e2e/released/site.js";
import { ids, replaceNode, startCluster, startPrograms, untilClusterVersion } from "../../e2e/released/upgrade.js";

const upgrades = [
  { release: "0.3.0", clusterVersion: 3, hasPayments: false },
  { release: "0.4.0", clusterVersion: 4, hasPayments: true },
] as const;

test.runIf(needs("openssl", "python3.11")).for(upgrades)(
  "nodes and then workers of $release are replaced under load, every result is right, and no finished step runs again",
  { timeout: 600_000 },
  async ({ release, clusterVersion, hasPayments }) => {
    const site = await startCluster(release, { clusterVersionMax: clusterVersion, hasSupport: true, hasPayments });
    onTestFinished(() => site.close());
    const programs = hasPayments ? ["support.py", "payments.py"] : ["support.py"];
    let pythons = programs.map((program) => site.startPython(release, program));
    const stopPythons = () => Promise.all(pythons.map((python) => python.stop()));
    const { old, limited, both, across, replaceWorker, expectEnd } = await startPrograms(site, release);
    await old.ask("schedule");
    // These runs wait during the whole upgrade.
    await both("begin");

    for (const id of ids) await across(() => replaceNode(site, id, "today"));
    await across(() => untilClusterVersion(site, clusterVersion));
    await across(() => limited.stop().then(() => replaceWorker("today")));
    await across(async () => {
      await Promise.all([replaceWorker("today"), stopPythons()]);
      pythons = programs.map((program) => site.startPython("today", program));
    });

    await both("finish");
    await old.ask("unschedule");
    await expectAllTicks(site);
    await stopPythons();
    await expectEnd();
    const ofPayments = hasPayments ? ["reverse", "sign", "wire"] : [];
    for (const effect of ["enter", "insert", "index", "translate", "refund", ...ofPayments])
      expect(effectsOf(site, effect).length, effect).toBeGreaterThan(12);
    if (hasPayments) await expectWholeBackup(site);
  },
);

/** Leaders of both releases have written the backup. The command replays it, and looks for each large value. */
async function expectWholeBackup(site: Site): Promise<void> {
  const client = createClient({ endpoints: site.endpoints });
  const lastIndex = Math.max(...(await client.cluster()).Nodes.map(({ CommitIndex = 0 }) => CommitIndex));
  await waitFor("the backup", async () => ((await client.cluster()).Backup?.Index ?? 0) >= lastIndex);
  const printed = await site.slct("today", "backup", "verify", site.store, "-o", "json");
  expect((JSON.parse(printed) as { Index: number }).Index).toBeGreaterThanOrEqual(lastIndex);
}
