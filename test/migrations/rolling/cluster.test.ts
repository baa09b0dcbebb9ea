/**
 * The upgrade from the previous release and the way back, as docs/upgrades.md describes them, with real builds, tokens and
 * TLS. Runs of every kind are in flight during each step: those of shop.ts, support.ts and payments.ts.
 */
import { expect, onTestFinished, test } from "vitest";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import { createClient } from "../../../sdk/client.ts";
import { waitFor } from "../../e2e/harness.ts";
import { needs } from "../../needs.ts";
import type { Version } from "./builds.ts";
import { effectsOf, expectAllTicks } from "./effects.ts";
import { Site } from "./site.ts";
import { replaceNode, startPrograms, untilClusterVersion } from "./upgrade.ts";

const ids = ["n1", "n2", "n3"];
const previousVersion = 5;

test.runIf(needs("openssl", "python3.11"))(
  "nodes and workers are replaced, taken back and replaced again under load, and no finished step runs again",
  { timeout: 600_000 },
  async () => {
    const site = await Site.open();
    onTestFinished(() => site.close());
    await Promise.all(ids.map((id) => site.startNode(id, "previous")));
    await untilClusterVersion(site, previousVersion);
    const { old, both, across, replaceWorkers, expectEnd } = await startPrograms(site);
    const replaceNodes = async (version: Version, ...flags: string[]) => {
      for (const id of ids) await replaceNode(site, id, version, flags);
    };
    await old.ask("schedule");
    // These runs wait during the whole test.
    await both("begin");

    await across("nodes", () => replaceNodes("today", "--cluster-version-max", String(previousVersion)));
    await across("workers", () => replaceWorkers("today"));
    await site.slct("today", "backup", site.file("backup"));
    await site.slct("previous", "restore", "--check", "--from", site.file("backup"));
    await across("workers", () => replaceWorkers("previous"));
    await across("nodes", () => replaceNodes("previous"));

    await across("nodes", () => replaceNodes("today").then(() => untilClusterVersion(site, newestVersion)));
    await across("workers", () => replaceWorkers("today"));
    await both("finish");
    await old.ask("unschedule");
    await expectAllTicks(site);
    await expectEnd();
    for (const effect of ["enter", "insert", "index", "translate", "refund", "reverse", "sign", "wire"])
      expect(effectsOf(site, effect).length, effect).toBeGreaterThan(12);
    await expectWholeBackup(site);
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
