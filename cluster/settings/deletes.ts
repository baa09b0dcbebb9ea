/**
 * Finds what shorter times delete: ended states, snapshots of the backup, and large values.
 */
import type { DeletesOut } from "../../protocol/http/config.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { SweepOut } from "../../protocol/large-values.ts";
import type { Settings } from "../../select/types.ts";
import { BackupFolder } from "../backup/folder.ts";
import { expiredCount } from "../backup/retention.ts";
import { listStates, type Readable } from "../requests/queries.ts";
import type { KeepTimes } from "../values/sweeper.ts";
import type { Changes } from "./rules.ts";
import type { Stores } from "./stores.ts";

export interface DeletesParts {
  readonly store: Readable;
  readonly stores: Stores | undefined;
  readonly clusterId: string;
  /** A dry run of the sweep with these times. Undefined if the node has no store for large values. */
  readonly previewSweep: (times: KeepTimes) => Promise<SweepOut | undefined>;
  /** The clock that stamps the entries. */
  readonly stampMs: () => number;
  readonly signal: AbortSignal;
}

interface Change {
  readonly before: Settings;
  readonly changes: Changes;
  /** A real change must also work while the stores fail, so only a dry run asks them. */
  readonly isDryRun: boolean;
}

const examplesMax = 3;

/** @throws StoreError, SlctError */
export async function deletesOf(parts: DeletesParts, { before, changes, isDryRun }: Change): Promise<DeletesOut> {
  const shorter = (key: "retentionMs" | "backupKeepMs" | "valuesKeepMs") =>
    (changes[key] ?? Infinity) < (before[key] ?? 0) ? changes[key] : undefined;
  const retentionMs = shorter("retentionMs");
  const States = retentionMs === undefined ? undefined : await endedBefore(parts, parts.stampMs() - retentionMs);
  if (!isDryRun) return present({ States });
  const backupKeepMs = shorter("backupKeepMs");
  const Snapshots = backupKeepMs === undefined ? undefined : await expiredSnapshots(parts, backupKeepMs);
  const isSweepEarlier = (backupKeepMs ?? shorter("valuesKeepMs")) !== undefined;
  const swept = isSweepEarlier ? await parts.previewSweep(changes) : undefined;
  return present({ States, Snapshots, Values: swept?.Deleted });
}

async function endedBefore({ store, stampMs }: DeletesParts, timeMs: number): Promise<DeletesOut["States"]> {
  const beforeMs = Math.max(0, Math.floor(timeMs) + 1);
  const query = { prefix: "", beforeMs, order: "oldest", limit: examplesMax, omitsData: true } as const;
  const done = await listStates(store, { ...query, status: "done", counts: true }, stampMs());
  const failed = await listStates(store, { ...query, status: "failed" }, stampMs());
  return {
    Count: (done.tally?.counts.done ?? 0) + (done.tally?.counts.failed ?? 0),
    IsComplete: done.tally?.isComplete === true,
    EndedBefore: beforeMs,
    Examples: [...done.states, ...failed.states].slice(0, examplesMax).map(({ state }) => state.id),
  };
}

async function expiredSnapshots(parts: DeletesParts, keepMs: number): Promise<DeletesOut["Snapshots"]> {
  const { stores, clusterId, stampMs, signal } = parts;
  const store = stores?.backup?.objects;
  const snapshots = store
    ? await new BackupFolder({ store, prefix: `${clusterId}/`, keys: [], signal }).snapshots()
    : [];
  const Count = expiredCount(snapshots, stampMs() - keepMs);
  const [oldest] = snapshots;
  return oldest && { Count, EarliestBefore: oldest.timeMs, Earliest: (snapshots[Count] ?? oldest).timeMs };
}
