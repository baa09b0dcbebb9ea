/**
 * Reads the cluster version (protocol/frozen/versions.ts) of any records.
 */
import { oldestVersion } from "../protocol/frozen/versions.ts";
import { keys } from "./keys.ts";
import type { Meta } from "./types.ts";
import type { View } from "./view.ts";

/** The version of records that name none, or have no settings yet. */
export const firstVersion = 1;

type Records = Pick<View, "get">;

export function versionOf(meta: Pick<Meta, "settings"> | undefined): number {
  return meta?.settings.version ?? firstVersion;
}

export function versionIn(records: Records): number {
  return versionOf(records.get(keys.meta) as Meta | undefined);
}

/** Whether the records are those of an old cluster, which must reach {@link oldestVersion} before it serves. */
export function isRising(records: Records): boolean {
  const meta = records.get(keys.meta) as Meta | undefined;
  return meta !== undefined && versionOf(meta) < oldestVersion;
}
