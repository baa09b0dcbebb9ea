/** An operator has kept a cluster of 0.6.0 at version 4, which today's nodes do not serve. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { oldestVersion } from "../../../protocol/frozen/versions.ts";
import { openCluster } from "../../../src/cli/local/cluster-file.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { agreedHash } from "../../e2e/replicas.ts";
import { needs } from "../../needs.ts";
import { mainOf, type Version } from "./builds.ts";

const ids = ["n1", "n2", "n3"];
const held = ["--cluster-version-max", "4"];

test.runIf(needs("tar"))(
  "a new node says what to do, the old one starts again, and all rise after a stop",
  async () => {
    const cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-held-")), await freeRun(3), 3);
    onTestFinished(() => cluster.close());
    await openCluster(cluster.dir, { nodes: 3, port: cluster.port });
    const start = (version: Version, flags: readonly string[], which = ids) =>
      Promise.all(which.map((id) => cluster.startBuild(id, mainOf(version), ["--drain-ms", "0", ...flags])));
    const version = async () => (await cluster.call<{ ClusterVersion: number }>("/cluster")).body.ClusterVersion;
    await start("previous", held);
    await cluster.call("/state/order", { method: "PUT", body: { Data: 17 } });
    await cluster.kill("n1", "SIGTERM");

    const withOption = await cluster.refusedBuild("n1", mainOf("today"), held);
    expect(withOption.end).toBe("exit code 78");
    expect(withOption.log).toMatch(/--cluster-version-max must be .*without this option/);
    const withoutOption = await cluster.refusedBuild("n1", mainOf("today"));
    expect(withoutOption.end).toBe("exit code 70");
    expect(withoutOption.log).toMatch(/member n[23] agrees only to .*Stop all nodes/);
    await start("previous", held, ["n1"]);
    expect(await version()).toBe(4);

    await cluster.stopAll();
    await start("today", []);
    expect(await version()).toBe(oldestVersion);
    expect((await cluster.call("/state/order")).body).toMatchObject({ Data: 17 });
    await agreedHash(cluster);
  },
);
