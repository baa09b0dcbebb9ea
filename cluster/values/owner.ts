/**
 * What the records of a cluster say about its large values: whose they are, and how they are encrypted.
 */
import { keys } from "../../select/keys.ts";
import { readRestore } from "../../select/restore.ts";
import type { Meta } from "../../select/types.ts";
import type { View } from "../../select/view.ts";
import type { Owner } from "./names.ts";

/** The secret stays the same in all clusters that are restored from each other. */
export function secretOf(records: Pick<View, "get">): Owner["secret"] {
  return readRestore(records)?.salt ?? (records.get(keys.meta) as Meta | undefined)?.seed;
}
