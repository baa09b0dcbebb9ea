/**
 * Reads the cluster version of any records.
 */
import { oldestVersion } from "../protocol/frozen/versions.ts";
import { keys } from "../select/keys.ts";
import type { Meta } from "../select/types.ts";
import type { View } from "../select/view.ts";

/** Release 0.1.0 stores no version. Records without settings count as this version too, so that every release opens them. */
export const firstVersion = 1;

/** The newest cluster version whose entries engine-4.js applies. */
export const frozenVersion = 4;

type Records = Pick<View, "get">;

export function versionOf(meta: Pick<Meta, "settings"> | undefined): number {
  return meta?.settings.version ?? firstVersion;
}

export function versionIn(records: Records): number {
  return versionOf(records.get(keys.meta) as Meta | undefined);
}

/** Whether the records are those of an old cluster that must reach {@link oldestVersion}, and convert its gates, before it serves. */
export function isRising(records: Records): boolean {
  const meta = records.get(keys.meta) as Meta | undefined;
  return meta !== undefined && (versionOf(meta) < oldestVersion || meta.settings.isConverting === true);
}
