/**
 * The cluster versions that an old cluster passes when it rises.
 */
import { oldestVersion } from "../protocol/frozen/versions.ts";
import type { Meta } from "../select/types.ts";
import { versionOf } from "../select/version.ts";

/** The newest cluster version whose entries engine-4.js applies. */
export const frozenVersion = 4;

/** The version that a rising cluster needs now. Only the frozen engine converts gates, so it stays in charge until then. */
export function risingTo(meta: Meta): number {
  return versionOf(meta) < frozenVersion || meta.settings.isConverting ? frozenVersion : oldestVersion;
}
