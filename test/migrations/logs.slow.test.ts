/** The log of each release, applied to empty records, gives the hash that the release has computed. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { SegmentLog } from "../../cluster/log/segment-log.ts";
import { Replay } from "../../cluster/restore/replay.ts";
import { LevelStore } from "../../cluster/store/level-store.ts";
import { openCluster } from "../../src/cli/local/cluster-file.ts";
import { needs } from "../needs.ts";
import { recordedBy, releases, unpack } from "./fixtures.ts";

const bytesMax = 1024 * 1024;

test.runIf(needs("tar")).for(releases)("the log of %s reaches its hash", async (release) => {
  const dir = mkdtempSync(join(tmpdir(), "slct-migration-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  await unpack(release, "cluster.tar.gz", dir);
  const { nodes, records } = recordedBy(release);
  const [{ clusterId }, nodeId] = [await openCluster(dir, {}), nodes[2]];
  const log = await SegmentLog.open({ dir: join(dir, nodeId, "log"), clusterId, nodeId, segmentBytes: bytesMax });
  onTestFinished(() => log.close());
  const store = await LevelStore.open({ dir: join(dir, "empty"), overlayBytesMax: bytesMax, onError: () => undefined });
  onTestFinished(() => store.close());

  const replay = await Replay.open(store);
  while (store.appliedIndex < records.index)
    await replay.apply(log.entries(store.appliedIndex + 1, records.index + 1, bytesMax));
  expect(await replay.stateHash()).toEqual(records);
  expect(log.lastIndex(), "the leader has entries that were never committed").toBeGreaterThan(records.index);
});
