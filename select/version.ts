/**
 * Reads the cluster version from the records. protocol/frozen/features.ts says what each version can do.
 */
import { firstVersion } from "../protocol/frozen/features.js";
import { keys } from "./keys.js";
import type { Meta } from "./types.js";
import type { View } from "./view.js";

export function versionOf(meta: Partial<Pick<Meta, "settings">> | undefined): number {
  return meta?.settings?.version ?? firstVersion;
}

export function versionIn(view: Pick<View, "get"> | undefined): number {
  return versionOf(view?.get(keys.meta) as Meta | undefined);
}
