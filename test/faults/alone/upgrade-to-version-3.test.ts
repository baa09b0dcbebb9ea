/**
 * The upgrade from 0.3.0 as docs/upgrades/from-0.3.0.md describes it, with real builds of both releases, tokens and TLS.
 * Limits, windows, a schedule, chats and Python activities are in flight during each step, and during the rise to cluster version 3.
 */
import { expect, onTestFinished, test } from "vitest";
import { needs } from "../../needs.js";
import { effectsOf, expectAllTicks } from "../../e2e/released/effects.js";
import { ids, replaceNode, startCluster, startPrograms, untilClusterVersion } from "../../e2e/released/upgrade.js";

test.runIf(needs("openssl", "python3.11"))(
  "nodes and then workers are replaced under load, every result is right, and no finished step runs again",
  { timeout: 600_000 },
  async () => {
    const site = await startCluster("0.3.0", { clusterVersionMax: 3, hasSupport: true });
    onTestFinished(() => site.close());
    let python = site.startPython("0.3.0");
    const { old, limited, both, across, replaceWorker, expectEnd } = await startPrograms(site, "0.3.0");
    await old.ask("schedule");
    // These runs wait during the whole upgrade.
    await both("begin");

    for (const id of ids) await across(() => replaceNode(site, id, "today"));
    await across(() => untilClusterVersion(site, 3));
    await across(() => limited.stop().then(() => replaceWorker("today")));
    await across(async () => {
      await Promise.all([replaceWorker("today"), python.stop()]);
      python = site.startPython("today");
    });

    await both("finish");
    await old.ask("unschedule");
    await expectAllTicks(site);
    await python.stop();
    await expectEnd();
    for (const effect of ["enter", "insert", "index", "translate", "refund"])
      expect(effectsOf(site, effect).length, effect).toBeGreaterThan(12);
  },
);
