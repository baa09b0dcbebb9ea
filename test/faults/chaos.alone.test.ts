/**
 * Three real nodes under mixed load, with faults of nodes, disks and links. Nothing acknowledged is lost, nothing
 * happens twice, no timer fires early, no lease has two holders, and the replicas are equal at the end. The test needs
 * no privileges. For longer runs with all faults there is `npm run chaos`: docs/internals/chaos.md.
 */
import { expect, test } from "vitest";
import { tries } from "../../tools/chaos/client.ts";
import { runChaos } from "../../tools/chaos/run.ts";
import { needs } from "../needs.ts";

/** Faults of all groups that need no privileges. Doing each of them once takes more than a minute. */
const faults = [
  ...["kill-leader", "kill-follower", "stop-leader", "isolate-leader", "triangle", "corrupt", "failpoint-exit"],
  ...["flip-store", "wipe", "replace-leader", "fsync-error", "restart", "kill-all"],
];

test.runIf(needs("strace"))(
  "no workload finds a violation during faults",
  async () => {
    const report = await runChaos({
      ...{ faults, seed: 129, nodes: 3, minutes: 1, inOrder: true, networks: ["proxies"], mayMount: false },
      print: (line) => console.log(line),
    });
    const [leg] = report.legs;
    expect(leg?.details).toEqual([]);
    expect(leg?.episodes.map(({ fault }) => fault)).toEqual(faults);
    expect(tries.plain, "most tries use an upgraded connection").toBeLessThan(tries.all / 2);
    // The first count of a workload is the number of its operations. The other counts may be 0.
    for (const [name, counts] of Object.entries(leg?.workloads ?? {}))
      expect(Object.values(counts)[0], name).toBeGreaterThan(0);
  },
  900_000,
);
