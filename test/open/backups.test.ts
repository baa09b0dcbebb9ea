/** Nodes that have lost all their disks do not begin empty next to their backup. */
import { rmSync } from "node:fs";
import { expect, test } from "vitest";
import type { NodeConfig } from "../../cluster/config.ts";
import { checkNewNode } from "../../src/node/lost-data.ts";
import { Site } from "../cluster/backup/site.ts";
import { rule } from "./rule.ts";

test.fails("A node without its data refuses to start, even if only slct config has named the backup.", async () => {
  const site = new Site(["n1"]);
  await site.start("n1", { config: { given: {} } });
  await site.write();
  await site.change({ BackupTo: `file:${site.dir}` });
  await site.cluster.until(() => (site.status?.index ?? 0) > 0);
  const known = { dataDir: site.cluster.dir("n1"), clusterId: "c", members: [{ id: "n1" }], given: {} };
  const config = known as unknown as NodeConfig;
  await site.cluster.stop("n1");
  rmSync(config.dataDir, { recursive: true });
  await expect(checkNewNode({ ...config, given: { backupTo: `file:${site.dir}` } }, {})).rejects.toThrow(
    "has a backup",
  );
  rule(
    await checkNewNode(config, {}).then(
      () => "started",
      () => "refused",
    ),
  ).toBe("refused");
});
