/**
 * What the records of a cluster say about its large values: whose they are, and how they are encrypted.
 */
import { frozenVersion, versionIn } from "../../migrations/version.js";
import { keys } from "../../select/keys.js";
import { readRestore } from "../../select/restore.js";
import type { Meta } from "../../select/types.js";
import type { View } from "../../select/view.js";
import type { Owner } from "./names.js";

/** The secret stays the same in all clusters that are restored from each other. */
export function secretsOf(records: Pick<View, "get">): Pick<Owner, "secret" | "mayEncrypt"> {
  const secret = readRestore(records)?.salt ?? (records.get(keys.meta) as Meta | undefined)?.seed;
  return { secret, mayEncrypt: versionIn(records) > frozenVersion };
}
