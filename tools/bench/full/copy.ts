/** Makes the data directory of a node from a filled store, which stays as it is. */
import { copyFileSync, linkSync, mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { openIdentity } from "../../../cluster/disk/identity.ts";
import { SegmentLog } from "../../../cluster/log/segment-log.ts";
import { storeName } from "../../../cluster/snapshots/install.ts";
import { isTable } from "../../../cluster/store/level/format.ts";
import type { ClusterFile } from "../../../src/cli/local/cluster-file.ts";
import { membersOf } from "../../../src/cli/local/node-process.ts";
import { filledTerm, type Filled } from "./fill.ts";

export async function copyToNode(
  { dir, index }: Filled,
  cluster: ClusterFile,
  { id, dataDir }: { readonly id: string; readonly dataDir: string },
): Promise<void> {
  const { clusterId } = cluster;
  linkOrCopy(dir, join(dataDir, storeName));
  const log = await SegmentLog.open({ dir: join(dataDir, "log"), clusterId, nodeId: id, segmentBytes: 16 * 2 ** 20 });
  await log.append({ hardState: { currentTerm: filledTerm, votedFor: null, commitIndex: 0 }, entries: [] });
  await log.reset(index, filledTerm);
  await log.close();
  openIdentity(dataDir, clusterId, id, membersOf(cluster), { backup: "filled", index });
}

/** Tables never change, and of the value files only the newest does. So these need no copy. */
function linkOrCopy(from: string, to: string): void {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  const entries = readdirSync(from, { withFileTypes: true });
  const fullValueFiles = entries
    .map(({ name }) => name)
    .filter((name) => name.endsWith(".values"))
    .sort()
    .slice(0, -1);
  for (const entry of entries) {
    const source = join(from, entry.name);
    const target = join(to, entry.name);
    if (entry.isDirectory()) linkOrCopy(source, target);
    else if (isTable(entry.name) || fullValueFiles.includes(entry.name)) linkSync(source, target);
    else if (entry.isFile()) copyFileSync(source, target);
  }
}
