/**
 * What the records of a cluster say about its large values: whose they are, and how they are encrypted.
 */
import { frozenVersion, versionIn } from "../../migrations/version.ts";
import { keys } from "../../select/keys.ts";
import { readRestore } from "../../select/restore.ts";
import type { Meta } from "../../select/types.ts";
import type { View } from "../../select/view.ts";
import type { Owner } from "./names.ts";

/** The secret stays the same in all clusters that are restored from each other. */
export function secretsOf(records: Pick<View, "get">): Pick<Owner, "secret" | "mayEncrypt"> {
  const secret = readRestore(records)?.salt ?? (records.get(keys.meta) as Meta | undefined)?.seed;
  return { secret, mayEncrypt: versionIn(records) > frozenVersion };
}
