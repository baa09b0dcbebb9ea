/** Reads the log that a release has written, and applies it in memory. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { decodeEntry } from "../../../cluster/codec.ts";
import { SegmentLog } from "../../../cluster/log/segment-log.ts";
import type { Store } from "../../../cluster/storage.ts";
import type { Entry } from "../../../select/command.ts";
import type { MapView } from "../../../select/view.ts";
import { openCluster } from "../../../src/cli/local/cluster-file.ts";
import { recordedBy, unpack } from "../fixtures.ts";

const bytesMax = 64 * 1024 * 1024;

/** The committed commands of the release's cluster. */
export async function entriesOf(release: string): Promise<Entry[]> {
  const dir = mkdtempSync(join(tmpdir(), "slct-migration-"));
  try {
    await unpack(release, "cluster.tar.gz", dir);
    const { nodes, records } = recordedBy(release);
    const [{ clusterId }, nodeId] = [await openCluster(dir, {}), nodes[2]];
    const log = await SegmentLog.open({ dir: join(dir, nodeId, "log"), clusterId, nodeId, segmentBytes: bytesMax });
    const entries = log.entries(1, records.index + 1, bytesMax);
    await log.close();
    const commands = entries.filter(({ kind, data }) => kind === undefined && data.length > 0);
    return commands.map(({ index, data }) => ({ ...decodeEntry(data), index }));
  } finally {
    rmSync(dir, { recursive: true });
  }
}

export function storeOf(view: MapView): Pick<Store, "get" | "range"> {
  return {
    get: (key) => view.get(key),
    range: ({ gte, lt, limit }) => Promise.resolve(view.entriesWhere((key) => key >= gte && key < lt).slice(0, limit)),
  };
}
