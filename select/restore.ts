/**
 * What a restored cluster knows of its restore. Programs that kept running remember things that the restore has removed,
 * and this record lets the nodes tell them so (api/restored.ts). No entry of the log changes it.
 */
import type { View } from "./view.ts";

export interface Restore {
  /** 16 hex digits that differ between any two restores. */
  readonly mark: string;
  /** The log index and the log time that the backup reaches. */
  readonly index: number;
  readonly atMs: number;
  /** The mark of the cluster that has made the backup, if that was a restored one too. */
  readonly earlierMark?: string;
  /** The seed of the first of these clusters, from which idempotency keys and the key of large values follow. */
  readonly salt?: Uint8Array;
}

/** No command writes this record, so its key is not in keys.ts. */
export const restoreKey = "n\0restore";

/** Returns undefined if the cluster has not been restored from a backup. */
export function readRestore(view: Pick<View, "get">): Restore | undefined {
  return view.get(restoreKey) as Restore | undefined;
}
