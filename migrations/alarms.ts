/**
 * Keeps newer alarms and fields of a status from members of 0.5.0, which close the link when they meet an unknown one.
 */
import type { NodeStatus } from "../cluster/links.ts";

const kindsOfVersion4: ReadonlySet<string> = new Set([
  ...["disk_low", "disk_critical", "state_mismatch", "store_damaged", "clock_skew"],
  ...["open", "bad_file", "tokens_differ", "backup_behind"],
]);

/** @param version the newest cluster version that the receiver knows */
export function withKnownAlarms(status: NodeStatus, version: number): NodeStatus {
  if (version > 4) return status;
  const { settings: _, ...known } = status;
  return { ...known, alarms: status.alarms.filter(({ kind }) => kindsOfVersion4.has(kind)) };
}
